import type { ContainerConfig, HostConfig, NetworkingConfig } from '../../api/engine/engine-json.ts'
import type { Input } from '../command/command.ts'
import { badUsage } from '../command/parse.ts'
import { WINDOWS_FLAGS, type CREATE_FLAGS } from './create-flags.ts'
import { devicesOf } from './devices.ts'
import { environmentOf, labelsOf, type ShellContext } from './key-value-files.ts'
import { lifecycleOf } from './lifecycle.ts'
import { networksOf } from './networks.ts'
import { portsOf } from './ports.ts'
import { fixedResourcesOf, resourcesOf } from './resources.ts'
import { securityOf } from './security.ts'
import { storageOf } from './storage.ts'
import { withProxies } from './user-settings.ts'
import { nonEmpty, badValue, commandWords, objectOf } from './values.ts'

/** The body of POST /containers/create. */
export type CreateBody = ContainerConfig & {
  readonly HostConfig: HostConfig
  readonly NetworkingConfig: NetworkingConfig
}
const STREAMS = ['stdin', 'stdout', 'stderr']

/**
 * The request for the arguments and flags of `run` and `create`.
 * @throws ShoalError `bad-usage`
 */
export function createBody({ words, flags, given }: Input<typeof CREATE_FLAGS>, shell: ShellContext): CreateBody {
  const windowsFlag = Object.keys(WINDOWS_FLAGS).find(name => given.has(name))
  if (windowsFlag !== undefined) throw badUsage(`--${windowsFlag} is only supported on Windows`)
  if (!flags['disable-content-trust'])
    throw badUsage('image signatures are not supported: omit --disable-content-trust=false')
  const [image = '', ...command] = words
  const attached = flags.attach.map(name => name.toLowerCase())
  const unknownStream = attached.find(name => !STREAMS.includes(name))
  if (unknownStream !== undefined) throw badValue('attach', unknownStream, `it is one of ${STREAMS.join(', ')}`)
  const [lifecycle, storage, ports, networks] = [
    lifecycleOf(flags, given),
    storageOf(flags, shell.folder),
    portsOf(flags),
    networksOf(flags),
  ]
  const hasInput = flags.interactive || attached.includes('stdin')
  return {
    Image: image,
    ...(command.length === 0 ? {} : { Cmd: command }),
    ...(flags.entrypoint === undefined ? {} : { Entrypoint: entrypointOf(flags.entrypoint) }),
    Env: withProxies(environmentOf(flags['env-file'], flags.env, shell), shell.environment),
    Labels: objectOf(labelsOf(flags['label-file'], flags.label, shell.folder)),
    Hostname: flags.hostname ?? '',
    Domainname: flags.domainname ?? '',
    User: flags.user ?? '',
    WorkingDir: flags.workdir ?? '',
    Tty: flags.tty,
    OpenStdin: flags.interactive,
    StdinOnce: flags.interactive,
    AttachStdin: hasInput,
    AttachStdout: attached.length === 0 || attached.includes('stdout'),
    AttachStderr: attached.length === 0 || attached.includes('stderr'),
    ExposedPorts: ports.ExposedPorts,
    ...storage.config,
    ...lifecycle.config,
    HostConfig: {
      ...resourcesOf(flags),
      ...fixedResourcesOf(flags),
      ...devicesOf(flags),
      ...storage.host,
      ...lifecycle.host,
      ...networks.host,
      ...securityOf(flags, shell.folder),
      Annotations: nonEmpty(flags.annotation) === undefined ? null : objectOf(flags.annotation),
      ContainerIDFile: flags.cidfile ?? '',
      Isolation: (flags.isolation ?? '') as '',
      PortBindings: ports.PortBindings,
      PublishAllPorts: flags['publish-all'],
    },
    NetworkingConfig: { EndpointsConfig: networks.endpoints },
  }
}

/** The words of `--entrypoint`. An empty text removes the image's entrypoint. */
function entrypointOf(given: string): readonly string[] {
  return given === '' ? [''] : commandWords(given)
}

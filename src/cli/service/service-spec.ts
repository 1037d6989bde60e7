import type { Service } from '../../api/engine/swarm-json.ts'
import type { Input } from '../command/command.ts'
import { badUsage } from '../command/parse.ts'
import { applyServiceFlags, type FlagSource } from './apply-service-flags.ts'
import { setPath, type JsonObject } from './json-path.ts'
import type { CREATE_FLAGS, UPDATE_FLAGS } from './service-flags.ts'
import { changedMode, newMode } from './service-mode.ts'
import { withTag } from '../../api/engine/image-reference.ts'

/** Flags that are allowed with --rollback: they change the output, not the service. */
const ALLOWED_WITH_ROLLBACK = ['rollback', 'detach', 'quiet']

/**
 * The spec of a new service: the same that the docker CLI sends, so that either can update the other's services without
 * replacing tasks.
 */
export async function newServiceSpec(input: Input<typeof CREATE_FLAGS>, source: FlagSource): Promise<JsonObject> {
  const { flags } = input
  const [image = '', ...args] = input.words
  const spec: JsonObject = {
    Name: flags.name ?? '',
    Labels: {},
    TaskTemplate: {
      ContainerSpec: {
        Image: withTag(image),
        ...(args.length === 0 ? {} : { Args: args }),
        Init: false,
        DNSConfig: {},
      },
      Resources: { Limits: {}, Reservations: {} },
      Placement: {},
      ForceUpdate: 0,
    },
    Mode: newMode(flags.mode ?? 'replicated', { replicas: flags.replicas, maxConcurrent: flags['max-concurrent'] }),
    EndpointSpec: { Mode: 'vip' },
  }
  await applyServiceFlags(spec, input, source)
  return spec
}

export async function changedServiceSpec(
  { Spec: before }: Service,
  input: Input<typeof UPDATE_FLAGS>,
  source: FlagSource,
): Promise<JsonObject> {
  const { flags, given } = input
  const conflictingFlag = flags.rollback ? [...given].find(name => !ALLOWED_WITH_ROLLBACK.includes(name)) : undefined
  if (conflictingFlag !== undefined) throw badUsage(`--rollback cannot be combined with --${conflictingFlag}`)
  const spec = structuredClone(before ?? {}) as JsonObject
  if (flags.image !== undefined) setPath(spec, 'TaskTemplate.ContainerSpec.Image', withTag(flags.image))
  if (flags.args !== undefined) setPath(spec, 'TaskTemplate.ContainerSpec.Args', flags.args)
  if (flags.force) setPath(spec, 'TaskTemplate.ForceUpdate', (before?.TaskTemplate?.ForceUpdate ?? 0) + 1)
  spec['Mode'] = changedMode((spec['Mode'] ?? {}) as JsonObject, {
    replicas: flags.replicas,
    maxConcurrent: flags['max-concurrent'],
  })
  await applyServiceFlags(spec, input, source)
  return spec
}

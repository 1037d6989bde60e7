import { versionNeeded, versionSupports } from '../../../api/swarm/capability.ts'
import { CLOSED_PORTS } from '../../../api/swarm/labels/closed-ports.ts'
import { ENCRYPTED_NETWORKS, IMMUTABLE_SECRETS, INGRESS_SUBNET_ADD, KEYS_RENEWED } from '../../../api/swarm/defaults.ts'
import { ALLOWED_POWERS, HOST_POWERS } from '../../../api/swarm/host/host-powers.ts'
import { HTTP_INGRESS, HTTP_NODES } from '../../../api/swarm/http/ingress-settings.ts'
import { EXPOSED_BY_DEFAULT } from '../../../api/swarm/http/traefik/exposure.ts'
import { someNames } from '../../../api/swarm/trouble/new-trouble.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, texts, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { printUnlockKey, readSwarm, updateSwarm } from '../../swarm/swarm-api.ts'
import { DASHBOARD_FLAGS, HTTP_FLAGS, httpLabels, rethrowWithFlags } from '../../swarm/http-settings.ts'
import { SETTING_FLAGS, withSettings } from '../../swarm/settings.ts'
import { checkPorts, confirmPorts, TAKE_PORTS_FLAG } from '../../swarm/confirm-ports.ts'

/** The cluster label that stores each of these flags, since Docker's swarm spec has no fields for them. */
const LABELS_BY_FLAG = {
  'closed-ports': CLOSED_PORTS,
  'immutable-secrets': IMMUTABLE_SECRETS,
  'encrypted-networks': ENCRYPTED_NETWORKS,
  'http-exposed-by-default': EXPOSED_BY_DEFAULT,
} as const

export const SWARM_UPDATE = command({
  usage: '[OPTIONS]',
  examples: ['shoal swarm update --acme-directory letsencrypt  # turns on HTTPS', 'shoal swarm update --autolock=true'],
  words: [0, 0],
  flags: {
    ...SETTING_FLAGS,
    ...HTTP_FLAGS,
    ...DASHBOARD_FLAGS,
    ...TAKE_PORTS_FLAG,
    allow: texts(`Host access that services may request: ${HOST_POWERS.join(', ')}, or none`),
    autolock: toggle('Require the unlock key to restart a manager (autolock): true or false', { takesWord: true }),
    'closed-ports': toggle("Close the cluster's own ports to hosts that are not nodes: true or false", {
      takesWord: true,
    }),
    'encrypted-networks': toggle('Encrypt ingress and all new overlay networks: true or false', {
      takesWord: true,
    }),
    'http-exposed-by-default': toggle("Serve Traefik's routers of services without traefik.enable: true or false", {
      takesWord: true,
    }),
    'immutable-secrets': toggle('Refuse to update the data of secrets and configs, as Docker does: true or false', {
      takesWord: true,
    }),
    'ingress-subnet-add': text('Enlarge the ingress network by an unused subnet, such as 10.200.0.0/20'),
    'renew-network-keys': toggle('Rotate the keys of encrypted overlay networks'),
  },
  run: async (context, { flags, given }) => {
    if ([...given].every(name => name === 'yes')) throw badUsage('nothing to update: see --help for the settings')
    const labels = Object.entries(LABELS_BY_FLAG).flatMap(([name, label]): (readonly [string, string])[] =>
      given.has(name) ? [[label, String(flags[name as keyof typeof LABELS_BY_FLAG])]] : [],
    )
    labels.push(...httpLabels(flags, given))
    if (flags['renew-network-keys']) labels.push([KEYS_RENEWED, String(context.clock.nowMs())])
    if (flags['ingress-subnet-add'] !== undefined) labels.push([INGRESS_SUBNET_ADD, flags['ingress-subnet-add']])
    if (given.has('allow')) labels.push([ALLOWED_POWERS, powersOf(flags.allow)])
    const swarm = await readSwarm(context)
    const before = swarm.Spec ?? {}
    const Labels = { ...before.Labels, ...Object.fromEntries(labels) }
    const mayTakePorts = [HTTP_INGRESS, HTTP_NODES].some(name => Labels[name] !== before.Labels?.[name])
    if (mayTakePorts && Labels[HTTP_INGRESS] === 'true')
      await confirmPorts(context, await checkPorts(context, { SwarmLabels: Labels }), flags.yes)
    const open = flags['closed-ports'] ? await nodesWithOpenPorts(context) : []
    await updateSwarm(context, swarm, {
      ...withSettings(before, flags),
      ...(given.has('autolock') ? { EncryptionConfig: { AutoLockManagers: flags.autolock } } : {}),
      Labels,
    }).catch(rethrowWithFlags)
    if (given.has('ingress-subnet-add')) await checkSubnetAdded(context)
    print(
      context,
      open.length === 0
        ? 'Swarm updated.'
        : `The settings are stored, but the ports stay open on ${someNames(open)}: ` +
            `closing them needs ${versionNeeded('closed-ports')}.`,
    )
    if (flags['encrypted-networks'])
      printError(
        context,
        'The ingress network follows once all nodes can encrypt it. ' +
          'Other existing networks stay as they are until you create them again.',
      )
    if (flags.autolock && before.EncryptionConfig?.AutoLockManagers !== true) await printUnlockKey(context, false)
  },
})

/** The names of the nodes that are too old to close the cluster's ports. */
async function nodesWithOpenPorts(context: CliContext): Promise<readonly string[]> {
  return (await context.api().get('/nodes')).flatMap(({ Description: node }) =>
    !node || versionSupports(node.Engine?.EngineVersion ?? '', 'closed-ports') ? [] : (node.Hostname ?? ''),
  )
}

/** Detects an older leader, which stores the label instead of adding the subnet. Removes the label and throws. */
async function checkSubnetAdded(context: CliContext): Promise<void> {
  const swarm = await readSwarm(context)
  const { [INGRESS_SUBNET_ADD]: stored, ...Labels } = swarm.Spec?.Labels ?? {}
  if (stored === undefined) return
  await updateSwarm(context, swarm, { ...swarm.Spec, Labels })
  throw new ShoalError(
    'not-implemented',
    'managers-outdated',
    `--ingress-subnet-add needs ${versionNeeded('ingress-changes')} on all nodes`,
  )
}

function powersOf(texts: readonly string[]): string {
  const words = texts.flatMap(text => text.split(/[\s,]+/)).filter(word => word !== '' && word !== 'none')
  const unknown = words.find(word => !HOST_POWERS.some(power => power === word))
  if (unknown !== undefined)
    throw badUsage(`--allow: "${unknown}" is not known; give ${HOST_POWERS.join(', ')} (separated by commas) or none`)
  return words.join(',')
}

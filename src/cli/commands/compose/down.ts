import type { Service } from '../../../api/engine/swarm-json.ts'
import { print, printError } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { toggle, unsupported } from '../../command/flag.ts'
import { parseInput } from '../../command/parse.ts'
import { warnIfFollowed } from '../../../features/follow/cli/follow-api.ts'
import { removeStack } from '../../stack/remove-stack.ts'
import { nameInFile } from '../../stack/stack-services.ts'
import { TIMEOUT_FLAG } from '../../up/compose-flags.ts'
import { findVolumes, removeVolumes, volumesIn } from './down-volumes.ts'
import {
  FOLDER_FLAGS,
  openFolderStack,
  refuseOtherProject,
  servicesNamed,
  type FolderFlags,
  type FolderStack,
} from './folder-stack.ts'
import { removeInOrder } from './dependency-order.ts'

/**
 * Exit status of `__guard-down` if this folder's stack is deployed. On any other status, deploy/bin/shoal goes ahead
 * with `shoal down`, which stops everything on the host.
 */
const EXIT_DEPLOYED = 3
/** The guard times out, so that `shoal down` works while the cluster is unreachable. */
const GUARD_TIMEOUT_MS = 10_000

export const COMPOSE_DOWN = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose down', 'shoal compose down --volumes  # also deletes the data'],
  words: [0],
  flags: {
    ...FOLDER_FLAGS,
    ...TIMEOUT_FLAG,
    ...unsupported({
      rmi: 'leave it out; built images go with their stack, and nodes delete others when they need room',
    }),
    'remove-orphans': toggle("Also remove the stack's services that the files do not have"),
    volumes: toggle('Also remove its volumes, except external ones and those of folders such as ./data', {
      short: 'v',
    }),
  },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags, { readsNamedFiles: true })
    const { context, stack } = folder
    const services = words.length === 0 ? folder.services : servicesNamed(folder, words)
    if (flags['project-name'] === undefined) await refuseOtherProject(folder, ['down', ...words].join(' '))
    const kept = services.flatMap(service => {
      const reason = words.length > 0 ? undefined : whyKept(folder, service, flags['remove-orphans'])
      return reason === undefined ? [] : { service, reason }
    })
    const leaving = services.filter(service => !kept.some(each => each.service === service))
    const mounted = leaving.flatMap(({ Spec }) => volumesIn(Spec?.TaskTemplate))
    const volumes = (flags.volumes ? await findVolumes(folder, leaving) : []).filter(
      ({ name }) => words.length === 0 || mounted.includes(name),
    )
    await removeInOrder(folder, leaving)
    if (words.length + kept.length === 0)
      await removeStack(context, stack, true, { mayBeEmpty: leaving.length > 0, sparesAttached: true })
    for (const { service, reason } of kept) print(context, `Keeping service ${service.Spec?.Name}: ${reason}`)
    await removeVolumes(context, volumes)
    const spared = new Set(flags.volumes ? [] : mounted)
    for (const name of spared) print(context, `Keeping volume ${name}: the next shoal up uses its data`)
    await warnIfFollowed(context, stack)
  },
})

/**
 * A check before `shoal down`, which stops everything on the host. Fails if this folder's stack is deployed, since the
 * user may have meant `compose down`.
 */
export const GUARD_DOWN = command({
  usage: '',
  examples: ['shoal __guard-down'],
  words: [0, 0],
  flags: {},
  run: async context => {
    const flags = parseInput({ flags: FOLDER_FLAGS }, []).flags as FolderFlags
    const timeout = context.clock.sleep(GUARD_TIMEOUT_MS, context.signal).then(() => undefined)
    using folder = await Promise.race([openFolderStack(context, flags), timeout]).catch(() => undefined)
    if (folder === undefined || folder.services.length === 0) return
    printError(
      context,
      `Nothing was stopped. This folder is deployed as the stack ${folder.stack}, and "shoal down" is not the ` +
        'opposite of "shoal up".\n' +
        '  to remove the stack:             shoal compose down\n' +
        '  to stop everything on this host: shoal down --force',
    )
    context.setExitCode(EXIT_DEPLOYED)
  },
})

/** Why a service stays, as it would under Compose; undefined if it is removed. */
function whyKept({ stack, project }: FolderStack, service: Service, removesOrphans: boolean): string | undefined {
  const name = nameInFile(stack, service)
  if (project === undefined || Object.hasOwn(project.model.services, name)) return undefined
  if (project.inactive.includes(name)) return "its profile is not active. To remove it too, add --profile '*'"
  if (removesOrphans || project.settings.removesOrphans) return undefined
  return 'these files do not have it. To remove it too, add --remove-orphans'
}

/** `compose exec`, `compose run` and `compose cp`, which delegate to `exec`, `task run` and `cp`. */
import type { Service } from '../../../api/engine/swarm-json.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { count, text, texts, toggle, unsupported, type FlagValues } from '../../command/flag.ts'
import { badUsage, delegate } from '../../command/parse.ts'
import { splitRemotePath } from '../../copy/copy-files.ts'
import { containersOf, firstContainerOf } from '../../service/service-names.ts'
import { isStopped } from '../../service/stopped.ts'
import { nameInFile, stackServices } from '../../stack/stack-services.ts'
import { IGNORED_OUTPUT_FLAG } from '../../up/compose-flags.ts'
import { changedContext } from '../../up/connection.ts'
import { CONTAINER_COPY } from '../container/copy.ts'
import { CONTAINER_EXEC } from '../container/exec.ts'
import { TASK_RUN } from '../../../features/one-off-tasks/cli/run.ts'
import { FOLDER_FLAGS, openFolderStack, serviceNamed, type FolderFlags, type FolderStack } from './folder-stack.ts'
import { newerImage } from './images.ts'

const FLAGS = {
  ...FOLDER_FLAGS,
  env: texts('Set an environment variable: NAME=VALUE, or NAME to pass on its value from here', { short: 'e' }),
  interactive: toggle('Send standard input to the command (default true)', { short: 'i', initial: true }),
  'no-tty': toggle('Do not allocate a terminal (pseudo-TTY)', { short: 'T' }),
  'no-TTY': toggle('The same as --no-tty', { isHidden: true }),
  tty: toggle('Allocate a terminal if this command has one, as by default', {
    short: 't',
    initial: true,
    isHidden: true,
  }),
  user: text('User to run as: NAME|UID[:GROUP|GID]', { short: 'u' }),
  workdir: text('Working directory in the container', { short: 'w' }),
}

export const COMPOSE_EXEC = command({
  usage: '[OPTIONS] SERVICE COMMAND [ARG...]',
  examples: ['shoal compose exec db psql -U postgres', 'shoal compose exec --index 2 web sh'],
  words: [2],
  endsAtWord: true,
  flags: {
    ...FLAGS,
    detach: toggle('Run the command in the background', { short: 'd' }),
    index: count('The replica to run it in (default: the first that runs)'),
    privileged: toggle('Give the command extended privileges'),
  },
  run: async (baseContext, { words: [name = '', ...args], flags }) => {
    let listed: Promise<readonly string[]> | undefined
    const alongside = (context: CliContext, stack: string): void => {
      listed = containersOf(context, { ID: `${stack}_${name}` }, flags.index, { onlyCurrent: true }).catch(() => [])
    }
    using folder = await openFolderStack(baseContext, flags, { alongside })
    const [{ context, stack }, service] = [folder, serviceNamed(folder, name)]
    // The early list has guessed the service's name, and may be outdated during a rollout.
    const isSettled = service.Rollout?.State === 'succeeded' && service.Spec?.Name === `${stack}_${name}`
    const [first] = (await listed) ?? []
    const container = (isSettled ? first : undefined) ?? (await firstContainerOf(context, service, flags.index))
    const { detach, privileged } = flags
    await delegate(context, CONTAINER_EXEC, [container, ...args], {
      ...sharedFlagsOf(context, flags),
      detach,
      privileged,
    })
  },
})

export const COMPOSE_RUN = command({
  usage: '[OPTIONS] SERVICE [COMMAND [ARG...]]',
  note: 'A running service gives its deployed variables and files. Any other is first deployed from here, stopped.',
  examples: ['shoal compose run web npm run migrate'],
  words: [1],
  endsAtWord: true,
  flags: {
    ...FLAGS,
    ...unsupported({
      'cap-add cap-drop label/l use-aliases pull': 'put it into a service with a profile, and run that',
      'volume/v': 'pipe files through standard input and output, or copy them with shoal volume cp',
      'publish/p service-ports/P': 'start the service with shoal up SERVICE, which publishes its ports',
      'detach/d': 'put the command into a service with a profile, and start it with shoal up -d SERVICE',
      name: 'leave it out; shoal task ls shows the name',
      'remove-orphans': 'use shoal up --remove-orphans',
    }),
    ...{ 'quiet-build': IGNORED_OUTPUT_FLAG, 'quiet-pull': IGNORED_OUTPUT_FLAG },
    build: toggle('Build the image first'),
    'env-from-file': texts('Read environment variables from a file, one NAME=VALUE per line', { value: 'file' }),
    quiet: toggle('Do not show progress or notes', { short: 'q' }),
    'read-only-volumes': toggle('Mount volumes and host paths read-only'),
    entrypoint: text("Program to run instead of the service's entrypoint; '' for none"),
    'no-deps': toggle('Do not start the services that it depends on'),
    rm: toggle('Accepted as by Compose: the container is always removed', { isHidden: true }),
  },
  run: async (baseContext, { words: [name = '', ...args], flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    const { context } = folder
    const deployed = folder.services.find(each => [nameInFile(folder.stack, each), each.Spec?.Name].includes(name))
    const service =
      deployed === undefined || isStopped(deployed.Spec)
        ? await deployStopped(folder, deployed ? nameInFile(folder.stack, deployed) : name, flags)
        : deployed
    const image = service === deployed ? await newerImage(folder, service, flags) : undefined
    if (service === deployed && !flags.quiet) {
      const used =
        image === undefined
          ? `the deployed version of ${name}`
          : `the new image of ${name}, with its deployed variables and files`
      printError(context, `Using ${used}; shoal up deploys edits in this folder`)
    }
    // The image's own command is not used: it may be a second database server on the service's data.
    const serviceArgs = flags.entrypoint === undefined ? service.Spec?.TaskTemplate?.ContainerSpec?.Args : undefined
    const words = [service.Spec?.Name ?? '', '--', ...(args.length > 0 ? args : (serviceArgs ?? []))]
    await delegate(context, TASK_RUN, words, {
      ...sharedFlagsOf(context, flags),
      image,
      entrypoint: flags.entrypoint,
      'env-file': flags['env-from-file'],
      'read-only-volumes': flags['read-only-volumes'],
    })
  },
})

export const COMPOSE_CP = command({
  usage: '[OPTIONS] SERVICE:PATH PATH|- | PATH|- SERVICE:PATH',
  examples: ['shoal compose cp web:/app/report.csv .', 'shoal compose cp shop.sql db:/tmp'],
  words: [2, 2],
  flags: {
    ...CONTAINER_COPY.flags,
    ...FOLDER_FLAGS,
    ...unsupported({ all: 'leave it out; shoal cp reaches one-off tasks by their names' }),
    index: count('The replica to use (default: from the first, and to all)'),
  },
  run: async (baseContext, { words: [source = '', target = ''], flags }) => {
    const [from, to] = [splitRemotePath(source), splitRemotePath(target)]
    const remotePath = from ?? to
    if (remotePath === undefined) throw badUsage('the source or the target must be in a service: SERVICE:PATH')
    using folder = await openFolderStack(baseContext, flags)
    const [{ context }, service] = [folder, serviceNamed(folder, remotePath.name)]
    const first = await firstContainerOf(context, service, flags.index)
    if (from !== undefined) return await delegate(context, CONTAINER_COPY, [`${first}:${from.path}`, target], flags)
    const containers = await containersOf(context, service, flags.index)
    if (source === '-' && containers.length > 1)
      throw badUsage('standard input can go to only one replica: add --index')
    for (const id of containers) await delegate(context, CONTAINER_COPY, [source, `${id}:${remotePath.path}`], flags)
  },
})

/**
 * Deploys a service with zero replicas, and starts its dependencies. Progress goes to stderr, so that stdout has only
 * the output of the user's command.
 */
async function deployStopped(folder: FolderStack, name: string, flags: FolderFlags): Promise<Service> {
  const { context, stack } = folder
  const options = { build: false, ...flags, pull: false, 'no-recreate': true, startsDependenciesOnly: true }
  await delegate(
    changedContext(context, { stdout: context.stderr }),
    (await import('../../up/up.ts')).UP,
    [name],
    options,
  )
  return serviceNamed({ ...folder, services: await stackServices(context, stack) }, name)
}

/** The flags that `exec` and `run` pass on. As with Compose, the command gets a terminal if its caller has one. */
function sharedFlagsOf({ stdin, stdout }: CliContext, flags: FlagValues<typeof FLAGS>): object {
  const { env, interactive, user, workdir } = flags
  const wantsTty = flags.tty && !flags['no-tty'] && !flags['no-TTY']
  return { env, interactive, user, workdir, tty: wantsTty && stdin.isTTY === true && stdout.isTTY === true }
}

import type { CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, texts, toggle } from '../../command/flag.ts'
import { environmentOf } from '../../container/key-value-files.ts'
import { readUserSettings } from '../../container/user-settings.ts'
import { firstContainerOf, fallBackToService, serviceBehind } from '../../service/service-names.ts'
import { detachKeysOf, relayStdio } from '../../terminal/relay-stdio.ts'
import { consoleSize, forwardResizes } from '../../terminal/window.ts'
import { containerPath } from '../../container/container-path.ts'

export const CONTAINER_EXEC = command({
  usage: '[OPTIONS] CONTAINER|SERVICE COMMAND [ARG...]',
  examples: ['shoal exec -it web sh', 'shoal exec -u postgres db pg_dump shop > shop.sql'],
  words: [2],
  endsAtWord: true,
  flags: {
    detach: toggle('Run the command in the background', { short: 'd' }),
    'detach-keys': text('Key sequence to detach from the container (default ctrl-p,ctrl-q)'),
    env: texts('Set an environment variable: NAME=VALUE, or NAME to pass on its value from here', { short: 'e' }),
    'env-file': texts('Read environment variables from a file, one NAME=VALUE per line'),
    interactive: toggle('Keep standard input open', { short: 'i' }),
    privileged: toggle('Give the command extended privileges'),
    tty: toggle('Allocate a terminal (pseudo-TTY)', { short: 't' }),
    user: text('User to run as: NAME|UID[:GROUP|GID]', { short: 'u' }),
    workdir: text('Working directory in the container', { short: 'w' }),
  },
  run: async (context, { words: [name = '', ...words], flags }) => {
    const detachKeys = flags['detach-keys'] ?? readUserSettings(context.environment).detachKeys
    detachKeysOf(detachKeys)
    const api = context.api()
    const here = { environment: context.environment, folder: process.cwd() }
    const size = flags.tty ? consoleSize(context) : {}
    const body = {
      // Users of kubectl put `--` before the command.
      Cmd: words[0] === '--' ? words.slice(1) : words,
      Tty: flags.tty,
      AttachStdin: flags.interactive && !flags.detach,
      AttachStdout: !flags.detach,
      AttachStderr: !flags.detach,
      DetachKeys: detachKeys ?? '',
      Env: environmentOf(flags['env-file'], flags.env, here),
      Privileged: flags.privileged,
      User: flags.user ?? '',
      WorkingDir: flags.workdir ?? '',
      ...size,
    }
    const create = (container: string): Promise<{ readonly Id: string }> =>
      api.post(`${containerPath(container)}/exec`, body)
    const [created, container] = await Promise.all([
      create(name).catch(async (error: unknown) =>
        create(await firstContainerOf(context, await fallBackToService(context, name, error))),
      ),
      api.get(`${containerPath(name)}/json`).catch(() => undefined),
    ])
    const service = await serviceBehind(context, name, container)
    const { Id: id } = service === undefined ? created : await create(await firstContainerOf(context, service))
    if (flags.detach) {
      await api.post(`/exec/${id}/start`, { Detach: true, Tty: flags.tty })
      return
    }
    await attachToExec(context, id, { ...flags, size, detachKeys })
  },
})

/** Attaches to the command, and exits with its exit status. */
async function attachToExec(
  context: CliContext,
  id: string,
  options: {
    readonly tty: boolean
    readonly interactive: boolean
    readonly detachKeys: string | undefined
    readonly size: object
  },
): Promise<void> {
  const api = context.api()
  const { tty, interactive, size } = options
  // Asking for the exit status now saves a round trip, but takes a second connection: over SSH, a concurrent login.
  const asksEarly = (await api.endpoint()).kind !== 'ssh'
  const starting = api.hijack(`/exec/${id}/start`, { body: { Detach: false, Tty: tty, ...size } })
  const request = { query: { wait: true }, signal: context.signal }
  const ending = asksEarly ? api.json('GET', `/exec/${id}/json`, request).catch(() => undefined) : undefined
  const stream = await starting
  context.signal.addEventListener('abort', () => stream.destroy(), { once: true })
  using _resizeForwarding = tty
    ? forwardResizes(context, to => api.post(`/exec/${id}/resize`, undefined, to))
    : undefined
  const end = await relayStdio(context, stream, {
    hasTerminal: tty,
    hasInput: interactive,
    detachKeys: options.detachKeys,
  })
  if (end === 'detached') return void context.stderr.write('read escape sequence\n')
  const early = await ending
  const { ExitCode: status } = early?.Ended === true ? early : await api.get(`/exec/${id}/json`)
  context.setExitCode(status ?? 0)
}

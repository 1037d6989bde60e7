import { messageOf, ShoalError } from '../../../base/errors.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command, type Input } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { createBody, type CreateBody } from '../../container/create-body.ts'
import { CREATE_FLAGS } from '../../container/create-flags.ts'
import { makeContainer } from '../../container/make-container.ts'
import { runExitCode } from '../../output/run-exit-code.ts'
import { stayAttached } from '../../terminal/stay-attached.ts'
import { detachKeysOf } from '../../terminal/relay-stdio.ts'
import { consoleSize } from '../../terminal/window.ts'

const RUN_FLAGS = {
  ...CREATE_FLAGS,
  detach: toggle('Run the container in the background and print its ID', { short: 'd' }),
  'detach-keys': text('Key sequence to detach from the container (default ctrl-p,ctrl-q)'),
  'sig-proxy': toggle('Forward signals to the container, also ctrl-C (default true)', { initial: true }),
}

export const CONTAINER_RUN = command({
  usage: '[OPTIONS] IMAGE [COMMAND] [ARG...]',
  examples: [
    'shoal run --rm -it busybox sh',
    'shoal run -d --name web -p 8080:80 registry.example.com/shop/web:1.0.0',
    'shoal run --rm -v shop_data:/data:ro busybox ls /data',
  ],
  words: [1],
  endsAtWord: true,
  flags: RUN_FLAGS,
  run: async (context, input) => {
    try {
      await runContainer(context, input)
    } catch (error) {
      context.signal.throwIfAborted()
      printError(context, messageOf(error))
      // Errors of the client, unlike those of the daemon, happen before there is a container.
      const isDaemonError = error instanceof ShoalError && error.code === 'api-error'
      context.setExitCode(isDaemonError ? runExitCode(error) : 125)
    }
  },
})

async function runContainer(context: CliContext, input: Input<typeof RUN_FLAGS>): Promise<void> {
  const { flags } = input
  // Reject invalid detach keys before a container is created.
  detachKeysOf(flags['detach-keys'])
  if (flags.detach && flags.attach.length > 0) throw badUsage('--detach cannot be combined with --attach')
  const body = createBody(input, { environment: context.environment, folder: process.cwd() })
  const api = context.api()
  if (flags.detach) {
    const id = await makeContainer(context, { ...body, ...DETACHED }, flags)
    // Print the ID before starting: if the start fails, the user needs it to remove the container.
    print(context, id)
    await api.post(`/containers/${id}/start`)
    return
  }
  const id = await makeContainer(context, withConsoleSize(context, body), flags)
  await stayAttached(context, `/containers/${id}`, {
    hasTerminal: flags.tty,
    hasInput: body.AttachStdin === true,
    streams: { stdout: body.AttachStdout === true, stderr: body.AttachStderr === true },
    detachKeys: flags['detach-keys'],
    passesSignals: flags['sig-proxy'],
    until: flags.rm ? 'removed' : 'next-exit',
    start: () => api.post(`/containers/${id}/start`),
  })
}

const DETACHED = { AttachStdin: false, AttachStdout: false, AttachStderr: false, StdinOnce: false }

/** Sends the terminal size with the request, so that the program has it when it starts. */
function withConsoleSize(context: CliContext, body: CreateBody): CreateBody {
  return body.Tty === true ? { ...body, HostConfig: { ...body.HostConfig, ...consoleSize(context) } } : body
}

export const CONTAINER_CREATE = command({
  usage: '[OPTIONS] IMAGE [COMMAND] [ARG...]',
  examples: ['shoal create --name web -p 8080:80 registry.example.com/shop/web:1.0.0'],
  words: [1],
  endsAtWord: true,
  flags: CREATE_FLAGS,
  run: async (context, input) => {
    const body = createBody(input, { environment: context.environment, folder: process.cwd() })
    print(context, await makeContainer(context, body, input.flags))
  },
})

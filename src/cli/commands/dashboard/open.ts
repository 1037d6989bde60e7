import { hostname, userInfo } from 'node:os'
import { untilAborted } from '../../../base/async/abort.ts'
import { hasCode } from '../../../base/errors.ts'
import { openLocalGate, type LocalGate } from '../../../dashboard/gate/local-gate.ts'
import { CryptoRandom } from '../../../platform/clock/crypto-random.ts'
import { print, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { count, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { findBrowser, openInBrowser } from '../../dashboard/browser.ts'
import { openPageFolder } from '../../dashboard/page-folder.ts'

const DEFAULT_PORT = 7480
const PORT_MAX = 65_535
const END_SIGNALS = ['SIGTERM', 'SIGHUP'] as const

export const OPEN_DASHBOARD = command({
  usage: '[OPTIONS]',
  examples: ['shoal dashboard', 'shoal dashboard --no-browser --port 8000'],
  words: [0, 0],
  flags: {
    'no-browser': toggle('Only print the link, and the ssh command that forwards its port'),
    port: count(`Port on 127.0.0.1; 0 for any free one (default ${DEFAULT_PORT}, or a free one if that is in use)`),
  },
  run: async (context, { flags }) => {
    if ((flags.port ?? 0) > PORT_MAX) throw badUsage(`--port must be at most ${PORT_MAX}`)
    // Check the daemon first, so that a connection error appears here and not in the browser.
    await context.api().json('GET', '/version', { isUnversioned: true, signal: context.signal })
    using page = openPageFolder()
    const gate = await openGate(context, page.path, flags.port)
    // The browser gets the single-use link through a temporary file, because other users can read command lines.
    let removeLinkFile = (): void => {}
    try {
      const ended = untilEnded(context.signal)
      const link = gate.createLink(() => removeLinkFile())
      print(context, link)
      const browser = flags['no-browser'] ? undefined : findBrowser(context.environment)
      if (browser === undefined) {
        const forward = `ssh -L ${gate.port}:127.0.0.1:${gate.port} ${userName()}@${hostname()}`
        print(context, `From another machine, first run: ${forward}`)
      } else removeLinkFile = openInBrowser(context, browser, link)
      context.stderr.write('The link works once. Press Enter for a new one, ctrl-C to close the dashboard.\n')
      context.stdin.on('data', chunk => {
        if (String(chunk).includes('\n')) print(context, gate.createLink())
      })
      // Without standard input, as under nohup, the dashboard stays open.
      context.stdin.on('error', () => context.stdin.destroy())
      await ended
    } finally {
      removeLinkFile()
      context.stdin.destroy()
      await gate[Symbol.asyncDispose]()
    }
  },
})

async function openGate(context: CliContext, pageFolder: string, port: number | undefined): Promise<LocalGate> {
  const deps = { api: context.api(), pageFolder, user: userName(), random: new CryptoRandom() }
  return openLocalGate({ ...deps, port: port ?? DEFAULT_PORT }).catch(async (error: unknown) => {
    if (port !== undefined || !hasCode(error, 'address-in-use')) throw error
    return openLocalGate({ ...deps, port: 0 })
  })
}

async function untilEnded(signal: AbortSignal): Promise<void> {
  const signalled = END_SIGNALS.map(name => new Promise<void>(resolve => process.once(name, () => resolve())))
  await Promise.race([untilAborted(signal), ...signalled])
}

function userName(): string {
  try {
    return userInfo().username
  } catch {
    // A user id without an entry in /etc/passwd, as in containers.
    return 'user'
  }
}

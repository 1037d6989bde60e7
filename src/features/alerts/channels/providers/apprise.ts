/** Sends to notification services without a built-in provider, by running the apprise program. */
import type { RequestFailure } from '../../../../daemon/outbound/connection-error.ts'
import { proxyEnvironment } from '../../../../system/proxy-rules.ts'
import { isStartError, runProgram } from '../../../../system/run-program.ts'
import { badAddress, isHttp, redactAddressInMessage, type ParsedChannelUrl } from '../address.ts'
import { composeText, levelOf } from '../message-text.ts'
import type { Provider } from '../provider.ts'

/** Body length that most notification services accept; apprise truncates for the others. */
const TEXT_LENGTH_MAX = 2_000
const APPRISE_TYPE_BY_LEVEL = { critical: 'failure', warning: 'warning', resolved: 'success', test: 'info' }
const INSTALL_HINT = 'Install it on every manager: apt-get install apprise'

export const APPRISE: Provider = {
  matches: address => !isHttp(address),
  open: address => ({
    send: async ({ message, network, signal }) => {
      const { title, body } = composeText(message, each => each.body.length <= TEXT_LENGTH_MAX)
      const flags = [
        `--title=${title}`,
        `--notification-type=${APPRISE_TYPE_BY_LEVEL[levelOf(message)]}`,
        '--input-format=text',
      ]
      const trust = { REQUESTS_CA_BUNDLE: process.env['SSL_CERT_FILE'] }
      const environment = { ...proxyEnvironment(await network.proxies()), ...trust }
      return runApprise(address, flags, { input: body, environment, signal })
    },
  }),
}

/** @throws ShoalError `bad-channel` if this host's apprise does not know the address */
export async function checkWithApprise(address: ParsedChannelUrl, signal: AbortSignal): Promise<void> {
  const failure = await runApprise(address, ['--dry-run'], { input: 'test', environment: {}, signal })
  if (failure === undefined) return
  if (failure.remedy === INSTALL_HINT)
    throw badAddress(`Shoal does not know this scheme, and apprise, which knows many more, is missing. ${INSTALL_HINT}`)
  throw badAddress(
    `neither Shoal nor apprise accepts this address: ${redactAddressInMessage(failure.serverMessage ?? '', address)}`,
  )
}

async function runApprise(
  { text }: ParsedChannelUrl,
  flags: readonly string[],
  options: { input: string; environment: Readonly<Record<string, string | undefined>>; signal: AbortSignal },
): Promise<RequestFailure | undefined> {
  // The address goes in the environment, because every user of the host can read command-line arguments.
  const environment = { ...options.environment, PATH: process.env['PATH'], LANG: 'C.UTF-8', APPRISE_URLS: text }
  try {
    const { status, stdout, stderr } = await runProgram(['apprise', '-v', ...flags], { ...options, environment })
    if (status === 0) return undefined
    const lines = `${stdout}\n${stderr}`.split('\n').filter(line => line.trim() !== '')
    const reasons = lines.flatMap(line => / - (?:WARNING|ERROR) - (.*)/.exec(line)?.[1] ?? [])
    // Mask all URLs: apprise prints addresses reformatted, with only some of their secrets hidden.
    const serverMessage = (reasons[0] ?? lines.at(-1) ?? '').replace(/\S+:\/\/\S+/g, '***')
    return { error: `apprise has failed with status ${status}`, serverMessage }
  } catch (error) {
    if (!isStartError(error)) throw error
    return { error: 'apprise is not installed', remedy: INSTALL_HINT }
  }
}

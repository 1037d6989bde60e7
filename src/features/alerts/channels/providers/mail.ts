import { hostname } from 'node:os'
import { domainToASCII } from 'node:url'
import type { SMTPTransportOptions } from 'nodemailer'
import { percentDecode } from '../../../../base/text/parse-values.ts'
import type { RequestFailure } from '../../../../daemon/outbound/connection-error.ts'
import { isLoopback } from '../../../../daemon/outbound/network.ts'
import { badAddress, rejectUnknownOptions, type ParsedChannelUrl } from '../address.ts'
import { composeText } from '../message-text.ts'
import type { DeliveryRequest, Provider } from '../provider.ts'

/** Timeout for the SMTP greeting. Shorter than that of `alert test`, so that the test can report this cause. */
const GREETING_TIMEOUT_MS = 12_000
const RECIPIENTS_MAX = 20
const MAIL_ADDRESS_PATTERN = /^[^\s@<>,;"]+@[^\s@<>,;"]+$/
const HOST_PORT_PATH = /^(\[[\da-f:]+\]|[\w.-]+)(?::(\d{1,5}))?((?:\/[^/@]+@[^/@]+)*)\/?$/i
const URL_OPTIONS = ['to', 'from', 'name', 'user', 'pass', 'smtp', 'mode', 'encryption', 'usestarttls']
/** Maps shoutrrr's option names to ours. */
const OPTION_ALIASES: Readonly<Record<string, string>> = {
  toaddresses: 'to',
  fromaddress: 'from',
  fromname: 'name',
  starttls: 'usestarttls',
}
/** SMTP servers by mail domain, for apprise's mailto:// form, which names only the account's domain. */
const SMTP_SERVER_BY_DOMAIN: Readonly<Record<string, string>> = {
  'gmail.com': 'smtp.gmail.com',
  'fastmail.com': 'smtp.fastmail.com',
  'icloud.com': 'smtp.mail.me.com',
  'yahoo.com': 'smtp.mail.yahoo.com',
  'zoho.com': 'smtp.zoho.com',
}
const ENCRYPTION_BY_MODE: Readonly<Record<string, Encryption>> = {
  ssl: 'tls',
  implicittls: 'tls',
  starttls: 'starttls',
  explicittls: 'starttls',
  insecure: 'none',
  none: 'none',
}
const ADDRESS_HINT = 'smtp://USER:PASSWORD@SERVER:PORT?from=SENDER&to=RECIPIENT'

/** The fields that nodemailer adds to its errors. */
interface SmtpError extends Error {
  readonly code?: string
  readonly command?: string
  readonly response?: string
  readonly responseCode?: number
}

export const MAIL: Provider = {
  matches: ({ scheme }) => /^(smtp|mailto)s?$/.test(scheme),
  open: address => {
    const settings = parseSmtpUrl(address)
    return {
      isInsecure: settings.encryption === 'none' && !isLoopback(settings.host),
      send: delivery => sendMail(settings, delivery),
    }
  },
}

async function sendMail(
  settings: MailSettings,
  { message, network, signal }: DeliveryRequest,
): Promise<RequestFailure | undefined> {
  const { host, port, encryption, login, from, to } = settings
  const { createTransport } = await import('nodemailer')
  const socket = await network.connect(host, port, signal)
  const domain = from.address.replace(/.*@/, '')
  const options: SMTPTransportOptions = {
    ...{ host, port, greetingTimeout: GREETING_TIMEOUT_MS },
    // On a host without a full name, nodemailer greets with [127.0.0.1], which Google's relay refuses.
    ...(!hostname().includes('.') && domain.includes('.') && { name: domainToASCII(domain) }),
    ...(login && { auth: login, forceAuth: true }),
    connection: encryption === 'tls' ? await network.secure(socket, host, signal) : socket,
    secure: encryption === 'tls',
    secured: encryption === 'tls',
    requireTLS: encryption === 'starttls',
    ignoreTLS: encryption === 'none',
    tls: { secureContext: await network.secureContext() },
  }
  const { title, body } = composeText(message)
  try {
    const { rejected } = await createTransport(options).sendMail({
      ...{ from, to: [...to], subject: `[Shoal] ${title}`, text: `${body}\n`, date: new Date(message.atMs), signal },
      // The Message-ID is the same for each attempt, so that a mailbox can drop duplicates.
      messageId: `<${message.id}@${domain}>`,
      headers: { 'Auto-Submitted': 'auto-generated', 'X-Auto-Response-Suppress': 'All' },
    })
    // Some rejected recipients fail only a test message, because a retry would send duplicates to the others.
    if (rejected.length === 0 || message.news.length > 0) return undefined
    const positions = rejected.map(each => to.indexOf(each) + 1).join(', ')
    return {
      error: `the server refuses recipient ${positions} of ${to.length}; the others get the mail`,
      isRefusal: true,
    }
  } catch (error) {
    signal.throwIfAborted()
    return smtpFailure(error as SmtpError)
  }
}

function smtpFailure({ code, command, message, response, responseCode = 0 }: SmtpError): RequestFailure {
  const refusal = { serverMessage: response ?? message, isRefusal: responseCode >= 500 }
  if (code === 'EAUTH')
    return { ...refusal, error: 'the server refuses the login', remedy: 'Some providers require an app password' }
  if (command === 'STARTTLS' && response !== undefined)
    return { ...refusal, error: 'the server has no STARTTLS', remedy: 'To send without encryption, add mode=insecure' }
  if (/greeting never received/i.test(message))
    return { error: 'the server does not greet', remedy: 'If this port begins with TLS, use smtps://' }
  if (command === 'MAIL FROM')
    return { ...refusal, error: 'the server refuses the sender', remedy: 'Set it with from=' }
  if (command === 'RCPT TO') return { ...refusal, error: 'the server refuses the recipients' }
  if (command === 'DATA')
    return { ...refusal, error: 'the server refuses the mail', isContentRejected: refusal.isRefusal }
  const remedy = /certificate/i.test(message) ? "Every manager must trust the server's authority" : undefined
  return { ...refusal, error: 'the session with the mail server has failed', remedy }
}

/** How the SMTP connection is encrypted. `offered` uses STARTTLS if the server supports it. */
type Encryption = 'tls' | 'starttls' | 'offered' | 'none'

interface MailSettings {
  readonly host: string
  readonly port: number
  readonly encryption: Encryption
  readonly login: { readonly user: string; readonly pass: string } | undefined
  readonly from: { readonly name: string; readonly address: string }
  readonly to: readonly string[]
}

/** @throws ShoalError `bad-channel` */
export function parseSmtpUrl(address: ParsedChannelUrl): MailSettings {
  const options = new Map(
    [...address.options].map(([name, value]) => [getOwnProperty(OPTION_ALIASES, name) ?? name, value]),
  )
  rejectUnknownOptions({ ...address, options }, URL_OPTIONS)
  const isAccount = address.scheme.startsWith('mailto')
  const { userinfo, domain, port, inPath } = splitSmtpUrlBody(address.body, isAccount)
  const [name = '', ...rest] = userinfo.split(':')
  const known =
    isAccount && !options.has('smtp') ? getOwnProperty(SMTP_SERVER_BY_DOMAIN, domain.toLowerCase()) : undefined
  const given = options.get('user') ?? percentDecode(name)
  const account = given.includes('@') ? given : isAccount && given !== '' ? `${given}@${domain}` : undefined
  const pass = options.get('pass') ?? percentDecode(rest.join(':'))
  const login = pass === '' ? undefined : { user: known === undefined ? given : (account ?? given), pass }
  if (login?.user === '') throw badAddress(`a password needs its user: ${ADDRESS_HINT}`)
  const host = options.get('smtp') ?? known ?? domain
  const encryption = encryptionOf(address.scheme, options, { host, port, hasLogin: login !== undefined })
  const to = recipientsOf([...inPath, options.get('to') ?? ''], account)
  const usualPort = encryption === 'tls' ? 465 : encryption === 'starttls' ? 587 : 25
  return { host, port: port ?? usualPort, encryption, login, from: senderOf(options, account ?? to[0]), to }
}

/**
 * Splits an address into credentials, server and recipients. User names and passwords may contain @ too, so the server
 * starts at the first @ after which the rest parses.
 */
function splitSmtpUrlBody(body: string, hasRecipients: boolean) {
  for (const at of [-1, ...[...body.matchAll(/@/g)].map(({ index }) => index)]) {
    const [, host, digits, path = ''] = HOST_PORT_PATH.exec(body.slice(at + 1)) ?? []
    if (host === undefined || (path !== '' && !hasRecipients)) continue
    const port = digits === undefined ? undefined : Number(digits)
    if (port === 0 || (port ?? 0) > 65_535) break
    const domain = host.replace(/^\[|\]$/g, '')
    return { userinfo: body.slice(0, Math.max(at, 0)), domain, port, inPath: path.split('/').map(percentDecode) }
  }
  throw badAddress(`the address lacks a valid server or port: ${ADDRESS_HINT}`)
}

function encryptionOf(
  scheme: string,
  options: ReadonlyMap<string, string>,
  server: { readonly host: string; readonly port: number | undefined; readonly hasLogin: boolean },
): Encryption {
  const named = (options.get('mode') ?? options.get('encryption') ?? 'auto').toLowerCase()
  const mode = getOwnProperty(ENCRYPTION_BY_MODE, named)
  if (mode !== undefined) return mode
  if (named !== 'auto') throw badAddress('the option mode is ssl, starttls or insecure')
  if (server.port === 465 || (scheme === 'smtps' && server.port !== 587)) return 'tls'
  if (/^(no|false|0)$/i.test(options.get('usestarttls') ?? '')) return 'none'
  // A password never goes out in the clear unless the address says so.
  if (server.hasLogin || scheme.endsWith('s') || options.has('usestarttls')) return 'starttls'
  // Skip STARTTLS for a relay on this host, whose certificate is usually self-signed.
  return isLoopback(server.host) ? 'none' : 'offered'
}

function recipientsOf(lists: readonly string[], account: string | undefined): readonly string[] {
  const named = lists.flatMap(list => list.split(/[,;\s]+/)).filter(each => each !== '')
  const to = named.length === 0 && account !== undefined ? [account] : named
  if (to.length === 0)
    throw badAddress(`the address lacks a recipient; put it in quotes, since a shell cuts it at &: ${ADDRESS_HINT}`)
  if (to.length > RECIPIENTS_MAX) throw badAddress(`a channel has at most ${RECIPIENTS_MAX} recipients`)
  if (!to.every(each => MAIL_ADDRESS_PATTERN.test(each))) throw badAddress('a recipient is not a mail address')
  return to
}

function senderOf(options: ReadonlyMap<string, string>, otherwise = ''): MailSettings['from'] {
  const from = options.get('from') ?? otherwise
  const [, shown = '', address = from] = /^"?(.*?)"?\s*<(.*)>$/.exec(from) ?? []
  if (!MAIL_ADDRESS_PATTERN.test(address)) throw badAddress('the option from is not a mail address')
  return { name: options.get('name') ?? (shown || 'Shoal'), address }
}

function getOwnProperty<T>(table: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined
}

import { allowOptions, badAddress, type Address } from '../address-text.ts'
import { isLoopback, decoded } from '../../../../daemon/outbound/network.ts'

const RECIPIENTS_MAX = 20
const MAILBOX = /^[^\s@<>,;"]+@[^\s@<>,;"]+$/
const PLACE = /^(\[[\da-f:]+\]|[\w.-]+)(?::(\d{1,5}))?((?:\/[^/@]+@[^/@]+)*)\/?$/i
const OPTIONS = ['to', 'from', 'name', 'user', 'pass', 'smtp', 'mode', 'encryption', 'usestarttls']
/** The names that shoutrrr has for the same. */
const ALIASES: Readonly<Record<string, string>> = {
  toaddresses: 'to',
  fromaddress: 'from',
  fromname: 'name',
  starttls: 'usestarttls',
}
/** For apprise's form, which names the domain of the account. */
const SERVERS: Readonly<Record<string, string>> = {
  'gmail.com': 'smtp.gmail.com',
  'fastmail.com': 'smtp.fastmail.com',
  'icloud.com': 'smtp.mail.me.com',
  'yahoo.com': 'smtp.mail.yahoo.com',
  'zoho.com': 'smtp.zoho.com',
}
const MODES: Readonly<Record<string, Encryption>> = {
  ssl: 'tls',
  implicittls: 'tls',
  starttls: 'starttls',
  explicittls: 'starttls',
  insecure: 'none',
  none: 'none',
}
const FORM = 'smtp://USER:PASSWORD@SERVER:PORT?from=SENDER&to=RECIPIENT'

/** offered: STARTTLS if the server has it. */
export type Encryption = 'tls' | 'starttls' | 'offered' | 'none'

export interface MailSettings {
  readonly host: string
  readonly port: number
  readonly encryption: Encryption
  readonly login: { readonly user: string; readonly pass: string } | undefined
  readonly from: { readonly name: string; readonly address: string }
  readonly to: readonly string[]
}

/** @throws ShoalError `bad-channel` */
export function readMailAddress(address: Address): MailSettings {
  const options = new Map([...address.options].map(([name, value]) => [own(ALIASES, name) ?? name, value]))
  allowOptions({ ...address, options }, OPTIONS)
  const isAccount = address.scheme.startsWith('mailto')
  const { userinfo, domain, port, inPath } = splitBody(address.body, isAccount)
  const [name = '', ...rest] = userinfo.split(':')
  const known = isAccount && !options.has('smtp') ? own(SERVERS, domain.toLowerCase()) : undefined
  const given = options.get('user') ?? decoded(name)
  const account = given.includes('@') ? given : isAccount && given !== '' ? `${given}@${domain}` : undefined
  const pass = options.get('pass') ?? decoded(rest.join(':'))
  const login = pass === '' ? undefined : { user: known === undefined ? given : (account ?? given), pass }
  if (login?.user === '') throw badAddress(`a password needs its user: ${FORM}`)
  const host = options.get('smtp') ?? known ?? domain
  const encryption = encryptionOf(address.scheme, options, { host, port, hasLogin: login !== undefined })
  const to = recipientsOf([...inPath, options.get('to') ?? ''], account)
  const usualPort = encryption === 'tls' ? 465 : encryption === 'starttls' ? 587 : 25
  return { host, port: port ?? usualPort, encryption, login, from: senderOf(options, account ?? to[0]), to }
}

/** A user's name and a password may have an @ too, so the server follows the first @ after which the rest fits. */
function splitBody(body: string, hasRecipients: boolean) {
  for (const at of [-1, ...[...body.matchAll(/@/g)].map(({ index }) => index)]) {
    const [, host, digits, path = ''] = PLACE.exec(body.slice(at + 1)) ?? []
    if (host === undefined || (path !== '' && !hasRecipients)) continue
    const port = digits === undefined ? undefined : Number(digits)
    if (port === 0 || (port ?? 0) > 65_535) break
    const domain = host.replace(/^\[|\]$/g, '')
    return { userinfo: body.slice(0, Math.max(at, 0)), domain, port, inPath: path.split('/').map(decoded) }
  }
  throw badAddress(`the address lacks a valid server or port: ${FORM}`)
}

function encryptionOf(
  scheme: string,
  options: ReadonlyMap<string, string>,
  server: { readonly host: string; readonly port: number | undefined; readonly hasLogin: boolean },
): Encryption {
  const named = (options.get('mode') ?? options.get('encryption') ?? 'auto').toLowerCase()
  const mode = own(MODES, named)
  if (mode !== undefined) return mode
  if (named !== 'auto') throw badAddress('the option mode is ssl, starttls or insecure')
  if (server.port === 465 || (scheme === 'smtps' && server.port !== 587)) return 'tls'
  if (/^(no|false|0)$/i.test(options.get('usestarttls') ?? '')) return 'none'
  // A password never goes out in the clear unless the address says so.
  if (server.hasLogin || scheme.endsWith('s') || options.has('usestarttls')) return 'starttls'
  // A relay on the same host has a certificate that it has signed itself.
  return isLoopback(server.host) ? 'none' : 'offered'
}

function recipientsOf(lists: readonly string[], account: string | undefined): readonly string[] {
  const named = lists.flatMap(list => list.split(/[,;\s]+/)).filter(each => each !== '')
  const to = named.length === 0 && account !== undefined ? [account] : named
  if (to.length === 0)
    throw badAddress(`the address lacks a recipient; put it in quotes, since a shell cuts it at &: ${FORM}`)
  if (to.length > RECIPIENTS_MAX) throw badAddress(`a channel has at most ${RECIPIENTS_MAX} recipients`)
  if (!to.every(each => MAILBOX.test(each))) throw badAddress('a recipient is no mail address')
  return to
}

function senderOf(options: ReadonlyMap<string, string>, otherwise = ''): MailSettings['from'] {
  const from = options.get('from') ?? otherwise
  const [, shown = '', address = from] = /^"?(.*?)"?\s*<(.*)>$/.exec(from) ?? []
  if (!MAILBOX.test(address)) throw badAddress('the option from is no mail address')
  return { name: options.get('name') ?? (shown || 'Shoal'), address }
}

function own<T>(table: Readonly<Record<string, T>>, key: string): T | undefined {
  return Object.hasOwn(table, key) ? table[key] : undefined
}

import { closest } from '../../../base/text/closest.ts'
import { parseIp, parseIpSubnet } from '../../../base/ip-address.ts'
import type { ShoalError } from '../../../base/errors.ts'
import { invalidSpec } from '../validate-annotations.ts'
import type { StickyCookie } from './http-route.ts'
import { BCRYPT_COST_MAX, htpasswdLines, isCheckable, isBlankOrComment } from './htpasswd.ts'

export interface Label {
  readonly name: string
  readonly value: string
}

/** Maximum number of routes of one service. A short rule can expand to many. */
export const ROUTES_MAX = 500
/** The maximum length of a DNS name. */
const HOST_LENGTH_MAX = 253
const ADDRESS_LENGTH_MAX = 50
const ADDRESSES_MAX = 1_000
/** Longer values do not fit into the proxy's buffers beside the rest of a request. */
const TEXT_LENGTH_MAX = 4_000
const SHOWN_LENGTH_MAX = 200
const DNS_LABEL = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/
const PATH = /^\/(?:[\w.~!$&'()*+,;=:@/-]|%[0-9A-Fa-f]{2})*$/
const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/
const CONTROL = /\p{Cc}/u
/** Headers that determine HTTP message framing. */
const FRAMING = /^(?:content-length|transfer-encoding)$/i

/** The error for a value, such as `label shoal.http.port: "x" is not a port`. */
export function badValue(label: Label, expected: string, value = label.value): ShoalError {
  return badLabelText(label, `"${shown(value)}" is not ${expected}`)
}

export function badLabelText({ name }: Pick<Label, 'name'>, text: string): ShoalError {
  return invalidSpec(`label ${shown(name)}: ${text}`)
}

/** Truncates user input for an error message. */
export function shown(text: string): string {
  return text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}…` : text
}

/** The error for an unknown part of a label's name, with the nearest known one. */
export function unknownName(label: Label, name: string, known: readonly string[]): ShoalError {
  const near = name.length > SHOWN_LENGTH_MAX ? undefined : closest(name, known)
  const hint = near === undefined ? `write one of ${known.join(', ')}` : `did you mean "${near}"?`
  return badLabelText(label, `there is no "${shown(name)}"; ${hint}`)
}

export function listOf(text: string): readonly string[] {
  return text
    .split(',')
    .map(part => part.trim())
    .filter(part => part !== '')
}

/** Host name in lower case and punycode, without a dot at its end. */
export function readHost(label: Label, text: string): string {
  const host = normalHost(text.trim())
  if (host === undefined) throw badValue(label, 'a host name such as app.example.com', text)
  return host
}

function normalHost(text: string): string | undefined {
  if (text.length > HOST_LENGTH_MAX + 1) return undefined
  const isWildcard = text.startsWith('*.')
  const name = asciiName(text.slice(isWildcard ? 2 : 0)).replace(/\.$/, '')
  if (name.length > HOST_LENGTH_MAX || !name.split('.').every(part => DNS_LABEL.test(part))) return undefined
  return isWildcard ? `*.${name}` : name
}

function asciiName(name: string): string {
  if (/^[\w.-]*$/.test(name)) return name.toLowerCase()
  const url = `http://${name}`
  return /^[\w.\u0080-\u{10ffff}-]+$/u.test(name) && URL.canParse(url) ? new URL(url).hostname : ''
}

export function isAddress(text: string): boolean {
  return text.length <= ADDRESS_LENGTH_MAX && parseIp(text) !== undefined
}

/** Validates a percent-encoded URL path. */
export function readPath(label: Label, text: string): string {
  if (text.length > TEXT_LENGTH_MAX || !PATH.test(text))
    throw badValue(label, 'a path such as /api, with spaces and the like as %20', text)
  return text
}

/** Undefined for a value that is none of the usual words for on and off. */
export function switchOf({ value }: Label): boolean | undefined {
  if (/^(?:true|yes|on|1)$/i.test(value.trim())) return true
  return /^(?:false|no|off|0)$/i.test(value.trim()) ? false : undefined
}

export function readSwitch(label: Label): boolean {
  const isOn = switchOf(label)
  if (isOn === undefined) throw badValue(label, 'true or false')
  return isOn
}

export function readPort(label: Label): number {
  const text = label.value.trim()
  const port = /^\d{1,5}$/.test(text) ? Number(text) : 0
  if (port < 1 || port > 65_535) throw badValue(label, 'a port such as 8080')
  return port
}

/** Addresses and subnets of clients. */
export function readAddresses(label: Label): readonly string[] {
  const addresses = listOf(label.value)
  if (addresses.length > ADDRESSES_MAX) throw badLabelText(label, `more than ${ADDRESSES_MAX} addresses; join subnets`)
  const wrong = addresses.find(text => !isAddress(text) && !isSubnet(text))
  if (addresses.length === 0 || wrong !== undefined)
    throw badValue(label, 'a list of addresses and subnets such as 192.0.2.7,10.0.0.0/8', wrong)
  return addresses
}

function isSubnet(text: string): boolean {
  try {
    return text.length <= ADDRESS_LENGTH_MAX && /^[^/]+\/\d+$/.test(text) && parseIpSubnet(text).prefix >= 0
  } catch {
    return false
  }
}

export function readHeaderName(label: Label, name: string): string {
  if (name.length > SHOWN_LENGTH_MAX || !TOKEN.test(name))
    throw badLabelText(label, `"${shown(name)}" is not the name of a header`)
  if (FRAMING.test(name)) throw badLabelText(label, `the proxy sets the header ${name} itself; leave the label out`)
  return name
}

export function readHeaderValue(label: Label, value = label.value): string {
  if (value.length > TEXT_LENGTH_MAX || CONTROL.test(value))
    throw badValue(label, `a header's value of one line and at most ${TEXT_LENGTH_MAX} characters`, value)
  return value
}

export function readCookieName(label: Label): string {
  const name = label.value.trim()
  if (name.length > SHOWN_LENGTH_MAX || !TOKEN.test(name)) throw badValue(label, 'the name of a cookie')
  return name
}

export function readUrl(label: Label): string {
  const text = label.value.trim()
  const isUrl = text.length <= TEXT_LENGTH_MAX && /^https?:\/\/[\x21-\x7e]+$/i.test(text) && URL.canParse(text)
  if (!isUrl) throw badValue(label, 'a URL such as http://auth:9091/api/verify')
  return text
}

/** Reads htpasswd entries, without comments. `$$`, left over from a stack file's escaping, becomes `$`. */
export function readUsers(label: Label): readonly string[] {
  const lines = htpasswdLines(label.value.trim())
  const users = lines
    // In a single-line value, a comment ends at the next comma, like any other entry.
    .flatMap(line => (lines.length > 1 && isBlankOrComment(line) ? [] : listOf(line)))
    .filter(user => !isBlankOrComment(user))
    .map(user => (user.includes(':$$') ? user.replaceAll('$$', () => '$') : user))
  const wrong = users.find(user => {
    const colon = user.indexOf(':')
    return colon < 1 || CONTROL.test(user) || !isCheckable(user.slice(colon + 1))
  })
  // The value is not in the message: it may hold a password.
  if (users.length === 0 || wrong !== undefined)
    throw badLabelText(
      label,
      `write each user as htpasswd -nB NAME prints it, separated by commas, with a cost up to ${BCRYPT_COST_MAX}`,
    )
  return users
}

/** A sticky cookie whose name may be left to the route. */
export interface StickyOptions extends Omit<StickyCookie, 'name'> {
  readonly name?: string
}

/**
 * Derives the default cookie name from the path, so that services on one host do not overwrite each other's cookies.
 */
export function stickyCookie(options: StickyOptions, path: string): StickyCookie {
  const suffix = path.replaceAll(/\W+/g, '_').replace(/_$/, '').slice(0, 100)
  return { ...options, name: options.name ?? `shoal${suffix}` }
}

/** @throws ShoalError `invalid-spec` for an IP address, which cannot get an automatic certificate */
export function checkCertifiable(label: Label, host: string, report: { needsNewerNodes(label: Label): void }): void {
  if (host.startsWith('*.')) report.needsNewerNodes(label)
  if (isAddress(host))
    throw badLabelText(
      label,
      `there are no automatic certificates for addresses such as ${host}; add the label ` +
        'shoal.http.tls=secret:NAME, or off',
    )
}

export function readSecretName(label: Label, expected: string): string {
  const name = /^secret:([A-Za-z0-9][\w.-]{0,63})$/.exec(label.value.trim())?.[1]
  if (name === undefined) throw badValue(label, expected)
  return name
}

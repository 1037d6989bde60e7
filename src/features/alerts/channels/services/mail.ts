import type { SMTPTransportOptions } from 'nodemailer'
import type { Failure } from '../../../../daemon/outbound/connection-error.ts'
import { composeText } from '../message-text.ts'
import type { Delivery, Service } from '../service.ts'
import { isLoopback } from '../../../../daemon/outbound/network.ts'
import { readMailAddress, type MailSettings } from './mail-address.ts'

/** Shorter than a test waits, so that it can name this cause. */
const GREETING_TIMEOUT_MS = 12_000

/** Of nodemailer. */
interface SmtpError extends Error {
  readonly code?: string
  readonly command?: string
  readonly response?: string
  readonly responseCode?: number
}

export const MAIL: Service = {
  owns: ({ scheme }) => /^(smtp|mailto)s?$/.test(scheme),
  open: address => {
    const settings = readMailAddress(address)
    return {
      isPlain: settings.encryption === 'none' && !isLoopback(settings.host),
      send: delivery => sendMail(settings, delivery),
    }
  },
}

async function sendMail(settings: MailSettings, { message, network, signal }: Delivery): Promise<Failure | undefined> {
  const { host, port, encryption, login, from, to } = settings
  const { createTransport } = await import('nodemailer')
  const socket = await network.connect(host, port, signal)
  const options: SMTPTransportOptions = {
    ...{ host, port, greetingTimeout: GREETING_TIMEOUT_MS },
    ...(login && { auth: login, forceAuth: true }),
    connection: encryption === 'tls' ? await network.secure(socket, host, signal) : socket,
    secure: encryption === 'tls',
    secured: encryption === 'tls',
    requireTLS: encryption === 'starttls',
    ignoreTLS: encryption === 'none',
    tls: { secureContext: await network.trust() },
  }
  const { title, body } = composeText(message)
  try {
    const { rejected } = await createTransport(options).sendMail({
      ...{ from, to: [...to], subject: `[Shoal] ${title}`, text: `${body}\n`, date: new Date(message.atMs), signal },
      // The same for each attempt, so that a mailbox can drop a repetition.
      messageId: `<${message.id}@${from.address.replace(/.*@/, '')}>`,
      headers: { 'Auto-Submitted': 'auto-generated', 'X-Auto-Response-Suppress': 'All' },
    })
    // Another attempt would reach the others again, so only a test fails for that.
    if (rejected.length === 0 || message.news.length > 0) return undefined
    const places = rejected.map(each => to.indexOf(each) + 1).join(', ')
    return { error: `the server refuses recipient ${places} of ${to.length}; the others get the mail`, isRefusal: true }
  } catch (error) {
    signal.throwIfAborted()
    return smtpFailure(error as SmtpError)
  }
}

function smtpFailure({ code, command, message, response, responseCode = 0 }: SmtpError): Failure {
  const refusal = { said: response ?? message, isRefusal: responseCode >= 500 }
  if (code === 'EAUTH')
    return { ...refusal, error: 'the server refuses the login', remedy: 'Some providers want a password for apps' }
  if (command === 'STARTTLS' && response !== undefined)
    return { ...refusal, error: 'the server has no STARTTLS', remedy: 'To send without encryption, add mode=insecure' }
  if (/greeting never received/i.test(message))
    return { error: 'the server does not greet', remedy: 'If this port begins with TLS, use smtps://' }
  if (command === 'MAIL FROM')
    return { ...refusal, error: 'the server refuses the sender', remedy: 'Set it with from=' }
  if (command === 'RCPT TO') return { ...refusal, error: 'the server refuses the recipients' }
  if (command === 'DATA') return { ...refusal, error: 'the server refuses the mail', isAboutContent: refusal.isRefusal }
  const remedy = /certificate/i.test(message) ? "Every manager must trust the server's authority" : undefined
  return { ...refusal, error: 'the talk with the mail server has failed', remedy }
}

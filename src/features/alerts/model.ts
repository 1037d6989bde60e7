/** JSON types of /shoal/alerts, a Shoal extension. Times are RFC 3339. No response contains a channel's address. */
import type { AlertNews } from '../../api/generated/alerts.ts'

/** One state change of an alert: firing, worse or resolved. A message lists its notifications in the field `news`. */
export type Notification = AlertNews

export type ChannelKind = 'webhook' | 'slack' | 'discord' | 'telegram' | 'ntfy' | 'mail' | 'apprise' | 'heartbeat'

export interface ChannelJson {
  readonly Name: string
  readonly Kind: ChannelKind
  /** Whether messages to this channel may include log lines. */
  readonly Logs: boolean
  /** Number of messages queued for this channel. */
  readonly Waiting: number
  /** Time of the last successful delivery. */
  readonly SentAt?: string
  /** `FailingSince` and `Error` are both set while deliveries fail. */
  readonly FailingSince?: string
  readonly Error?: string
}

/** An alert: a cluster trouble that has lasted long enough to send a notification. */
export interface AlertJson {
  /** The id of the underlying trouble. */
  readonly ID: string
  readonly Kind: string
  /** The name of the node, service, volume or host. */
  readonly Subject: string
  readonly Title: string
  readonly Cause: string
  readonly Remedy: string
  readonly Since: string
  /** muted: the alert is sent when the mute ends. clearing: the trouble is gone, and resolves unless it returns. */
  readonly State: 'open' | 'muted' | 'clearing'
}

export interface MuteJson {
  /** An alert's id, kind or subject; empty for all alerts. */
  readonly Match: string
  readonly Until: string
}

/** One alert of a message that was sent. The alerts of a digest have the same `MessageID`. */
export interface SentAlertJson extends Omit<AlertJson, 'Remedy' | 'State'> {
  readonly MessageID: string
  /** When the message was written. */
  readonly Time: string
  readonly Severity: 'warning' | 'critical'
  /** worse: a warning has become critical. */
  readonly Status: 'firing' | 'worse' | 'resolved'
  /** True for a one-time event, which is never resolved. */
  readonly IsEvent: boolean
  /** dropped: the channel was removed or too far behind, or the trouble ended before the delivery. */
  readonly Channels: readonly { readonly Name: string; readonly State: 'delivered' | 'waiting' | 'dropped' }[]
}

/** GET /shoal/alerts */
export interface AlertsOverviewJson {
  readonly Alerts: readonly AlertJson[]
  readonly Channels: readonly ChannelJson[]
  readonly Mutes: readonly MuteJson[]
  /** Sent alerts, newest first. Absent before version 0.3.0. */
  readonly History?: readonly SentAlertJson[]
}

/** POST /shoal/alerts/channels */
export interface AddChannelRequest {
  readonly Name: string
  readonly Address: string
  /** The channel kind. Default: detected from the address. */
  readonly Kind?: string
  readonly Logs?: boolean
  /** Replaces the address of a channel of this name, which keeps its waiting messages. */
  readonly Replace?: boolean
}
export interface AddChannelResponse {
  readonly Kind: ChannelKind
  /** The key that a webhook's requests are signed with. No other response contains it. */
  readonly SigningKey?: string
  readonly Warnings: readonly string[]
}

/** POST /shoal/alerts/channels/{name}/test */
export interface TestChannelResponse {
  /** The manager that sent the message. */
  readonly Node: string
  /** Why the test message was not delivered; absent on success. */
  readonly Error?: string
}

/** Body of POST /shoal/alerts/mutes, which returns a MuteJson. DELETE with `?match=` ends a mute. */
export interface MuteRequest {
  readonly Match?: string
  readonly Seconds: number
}

export const INVALID_CHANNEL_NAME_MESSAGE =
  'the name of a channel has at most 32 letters, digits, - and _; it comes before the address, as in "ops ntfy://…"'

/** Validates a channel name. No address is a valid name, so a misplaced secret address is never displayed. */
export function isChannelName(text: string): boolean {
  return /^[a-z\d](?:[\w-]{0,30}[a-z\d])?$/i.test(text)
}

/** Whether a mute applies to a trouble with this id, kind and subject. An empty `match` applies to all. */
export function muteMatches(match: string, names: readonly string[]): boolean {
  return match === '' || names.some(name => name.toLowerCase() === match.toLowerCase())
}

declare module '../../api/engine/answers.ts' {
  interface Answers {
    'GET /shoal/alerts': AlertsOverviewJson
    'POST /shoal/alerts/channels': AddChannelResponse
    'DELETE /shoal/alerts/channels/{name}': void
    'POST /shoal/alerts/channels/{name}/test': TestChannelResponse
    'POST /shoal/alerts/mutes': MuteJson
    'DELETE /shoal/alerts/mutes': void
  }
}

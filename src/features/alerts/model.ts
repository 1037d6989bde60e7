/** Shoal extension: alerts and their channels, below /shoal/alerts. Times are RFC 3339. No answer has an address. */
import type { AlertNews } from '../../api/generated/alerts.ts'

/** One state change of an alert: firing, worse or resolved. A message lists its notifications in the field `news`. */
export type Notification = AlertNews

export type ChannelKind = 'webhook' | 'slack' | 'discord' | 'telegram' | 'ntfy' | 'mail' | 'apprise' | 'heartbeat'

export interface ChannelJson {
  readonly Name: string
  readonly Kind: ChannelKind
  /** Its messages may have log lines. */
  readonly Logs: boolean
  /** Messages that it has not taken yet. */
  readonly Waiting: number
  /** The last delivery. */
  readonly SentAt?: string
  /** Both are there while deliveries fail. */
  readonly FailingSince?: string
  readonly Error?: string
}

/** A trouble that has lasted long enough to be told. */
export interface AlertJson {
  /** The trouble's. */
  readonly ID: string
  readonly Kind: string
  /** The name of the node, service, volume or host. */
  readonly Subject: string
  readonly Title: string
  readonly Cause: string
  readonly Remedy: string
  readonly Since: string
  /** muted: it is told when the mute ends. clearing: the trouble is gone, and its end is told if it stays away. */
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
  /** It reports what has happened, and is never resolved. */
  readonly IsEvent: boolean
  /** dropped: the channel was removed or too far behind, or the trouble ended before the delivery. */
  readonly Channels: readonly { readonly Name: string; readonly State: 'delivered' | 'waiting' | 'dropped' }[]
}

/** GET /shoal/alerts */
export interface AlertsJson {
  readonly Alerts: readonly AlertJson[]
  readonly Channels: readonly ChannelJson[]
  readonly Mutes: readonly MuteJson[]
  /** Newest first. Absent before version 0.3.0. */
  readonly History?: readonly SentAlertJson[]
}

/** POST /shoal/alerts/channels */
export interface AddChannelRequest {
  readonly Name: string
  readonly Address: string
  /** Absent: the address decides. */
  readonly Kind?: string
  readonly Logs?: boolean
  /** Replaces the address of a channel of this name, which keeps its waiting messages. */
  readonly Replace?: boolean
}
export interface AddChannelResponse {
  readonly Kind: ChannelKind
  /** Of a webhook: the key of its signatures. Only this answer has it. */
  readonly SigningKey?: string
  readonly Warnings: readonly string[]
}

/** POST /shoal/alerts/channels/{name}/test */
export interface TestChannelResponse {
  /** The manager that sent the message. */
  readonly Node: string
  /** Absent: the channel took it. */
  readonly Error?: string
}

/** POST /shoal/alerts/mutes, which answers with a MuteJson. DELETE with `?match=` ends one. */
export interface MuteRequest {
  readonly Match?: string
  readonly Seconds: number
}

export const CHANNEL_NAME_RULE =
  'the name of a channel has at most 32 letters, digits, - and _; it comes before the address, as in "ops ntfy://…"'

/** No address is one, so none is shown by mistake. */
export function isChannelName(text: string): boolean {
  return /^[a-z\d](?:[\w-]{0,30}[a-z\d])?$/i.test(text)
}

import { SYSTEM_REMEDIES } from '../../../base/host-remedies.ts'
import { plainOutput } from '../../../base/text/printable.ts'
import type { Trouble, TroubleKind, TroubleSubject } from '../../generated/troubles.ts'

const TITLE_MAX = 200
const FIGURE_MAX = 100
const TEXT_MAX = 1_000
const ERROR_MAX = 400
const NAMES_SHOWN = 5
/** A backup repository's location after the words of resticError(), in the forms that parseRepository() accepts. */
const REPOSITORY = /\b(no )?repository (?:at )?(?:\/|local:|s3:|sftp:)\S*[^\s;,:)]/g

/** The kinds that managers list, in the order of docs/reference/monitoring.md. */
export const TROUBLE_KINDS: readonly TroubleKind[] = [
  'quorum-lost',
  'node-down',
  'node-cloned',
  'manager-unreachable',
  'single-manager',
  'clock-wrong',
  'disk-full',
  'disk-missing',
  'data-deleted',
  'patch-unfinished',
  'replicas-missing',
  'crash-loop',
  'memory-kills',
  'tasks-stopped',
  'tasks-pending',
  'update-paused',
  'rolled-back',
  'image-available',
  'image-update-stuck',
  'run-failed',
  'run-stuck',
  'credential-expiring',
  'repository-unreachable',
  'sync-failed',
  'stack-drifted',
  'ingress-down',
  'ingress-unencrypted',
  'program-hidden',
  'route-broken',
  'certificate',
  'http-errors',
  'slow-responses',
  'volume-failover',
  'data-expiring',
  'volume-lost',
  'volume-conflict',
  'database-shared',
  'copy-failed',
  'backup-failed',
  'backup-test-failed',
  'restore-incomplete',
  'channel-failing',
]

export interface TroubleDraft {
  readonly kind: TroubleKind
  /** Distinguishes the trouble from others of its kind. */
  readonly key: string
  readonly subject: TroubleSubject
  readonly title: string
  /** Appended to the title, such as "0 of 3 replicas serving". Left out when the trouble is reported as resolved. */
  readonly figure?: string | undefined
  readonly cause: string
  readonly remedy: string
  readonly isCritical?: boolean
  /** The trouble reports something that has happened, so its end is not announced. */
  readonly isEvent?: boolean
  /** How long the trouble must last before an alert is sent. */
  readonly tellAfterMs?: number
  readonly taskId?: string | undefined
}

export function troubleId(kind: TroubleKind, key: string): string {
  return `${kind}/${key}`
}

/** Builds a trouble from a draft, and truncates each text to one line of bounded length. */
export function newTrouble(draft: TroubleDraft, sinceMs: number): Trouble {
  const { kind, key, subject, isCritical, isEvent = false, tellAfterMs = 0, taskId = '' } = draft
  const figure = truncatedLine(draft.figure ?? '', FIGURE_MAX)
  const suffix = figure === '' ? '' : `: ${figure}`
  return {
    id: troubleId(kind, key),
    kind,
    severity: isCritical === true ? 'critical' : 'warning',
    subject: { ...subject, name: truncatedLine(subject.name, TITLE_MAX) },
    sinceMs: Math.round(sinceMs),
    title: truncatedLine(draft.title, TITLE_MAX - suffix.length) + suffix,
    figure,
    cause: truncatedLine(draft.cause, TEXT_MAX),
    remedy: truncatedLine(draft.remedy, TEXT_MAX),
    tellAfterMs,
    isEvent,
    // The ids of other troubles that this one causes.
    explains: [],
    taskId,
  }
}

export function titleWithoutFigure({ title, figure }: Trouble): string {
  return figure === '' ? title : title.slice(0, -`: ${figure}`.length)
}

/**
 * Turns another component's error into a sentence that is safe to show to anyone: removes hook output, backup
 * repository locations, and the credentials and paths of URLs. Shoal's own installation advice stays whole.
 */
export function safeError(error: string): string {
  const text = error.slice(0, 4 * ERROR_MAX).replace(/(\bhook(?: \d+ of \d+)? ended with [^:]*):.*/s, '$1')
  return sentence(truncatedLine(withoutLocations(text), ERROR_MAX))
}

function withoutLocations(text: string): string {
  const remedy = SYSTEM_REMEDIES.find(each => text.includes(each))
  if (remedy !== undefined) return text.split(remedy).map(withoutLocations).join(remedy)
  return text
    .replace(REPOSITORY, (_, no: string | undefined) => `${no ?? 'the '}repository`)
    .replace(/(:\/\/)(?:\S*@)?([^\s/?#"']*)(?:[^\s"']*[^\s"';,:)])?/g, '$1$2')
}

/** Capitalizes the text and ends it with a full stop. */
export function sentence(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1) + (/(?:^|[.!?…])$/.test(text) ? '' : '.')
}

/** "1 task", "2 tasks". */
export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** Lists the first few names, followed by "and N more". */
export function someNames(names: Iterable<string>): string {
  const all = [...new Set(names)].sort()
  const shown = all.slice(0, NAMES_SHOWN).join(', ')
  return all.length > NAMES_SHOWN ? `${shown} and ${all.length - NAMES_SHOWN} more` : shown
}

function truncatedLine(text: string, lengthMax: number): string {
  const plain = plainOutput(text).replace(/ {2,}/g, ' ')
  return plain.length > lengthMax ? `${plain.slice(0, lengthMax - 1).replace(/[\ud800-\udbff]$/, '')}…` : plain
}

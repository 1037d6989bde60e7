/** Scans of a volume by `shoal-monitor --survey`; agent/trees/survey.c has the format of the records. */
import { createWriteStream } from 'node:fs'
import { addAbortSignal, Readable } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import { messageOf } from '../../../../base/errors.ts'
import type { VolumeHost } from '../volume-host.ts'
import { transferFailedError, type FileScanQuery, type VolumeStats } from './source.ts'

type SurveyHost = Pick<VolumeHost, 'kernel' | 'monitorPath'>

export const SURVEY_RECORD_KINDS = {
  changed: 'c',
  changedEarlier: 'e',
  hardLinked: 'h',
  large: 'l',
  folder: 'd',
  /** A folder in which an entry, an attribute or an ACL changed. Returned by queries for `folder`. */
  changedFolder: 'D',
  totals: 't',
} as const

export const DIGEST_LENGTH = 32
const NEVER_MS = Number.MAX_SAFE_INTEGER

/** A query for records that do not depend on ctimes. */
export function queryWithoutCtimes(kinds: string): FileScanQuery {
  return { kinds, earlierMs: NEVER_MS, sinceMs: NEVER_MS }
}

/**
 * Builds a query for files changed since `sinceMs`.
 * @param earlierMs changes from this time up to `sinceMs` are listed separately
 */
export function queryForChangesSince(sinceMs: number, earlierMs = sinceMs): FileScanQuery {
  const kinds =
    SURVEY_RECORD_KINDS.changed +
    SURVEY_RECORD_KINDS.changedEarlier +
    SURVEY_RECORD_KINDS.hardLinked +
    SURVEY_RECORD_KINDS.folder
  return { kinds, earlierMs: Math.min(earlierMs, sinceMs), sinceMs }
}

export async function* scanVolumeFiles(
  { kernel, monitorPath }: SurveyHost,
  folder: string,
  { kinds, earlierMs, sinceMs }: FileScanQuery,
  signal: AbortSignal,
): AsyncIterable<Uint8Array> {
  const times = [earlierMs, sinceMs].map(ms => String(Math.floor(ms)))
  try {
    const output = kernel.processes.filter([monitorPath, '--survey', folder, kinds, ...times])
    // A scan that prints nothing must be ended too.
    if (output instanceof Readable) addAbortSignal(signal, output)
    for await (const chunk of output as AsyncIterable<Uint8Array>) {
      signal.throwIfAborted()
      yield chunk
    }
  } catch (cause) {
    signal.throwIfAborted()
    throw transferFailedError(`cannot read the volume: ${messageOf(cause)}`, cause)
  }
}

export async function saveSurvey(records: AsyncIterable<Uint8Array>, file: string): Promise<void> {
  await pipeline(records, createWriteStream(file, { mode: 0o600 }))
}

/** Splits a stream of NUL-terminated items into batches. File names are bytes, which latin1 preserves. */
export async function* splitAtNul(list: AsyncIterable<Uint8Array>): AsyncIterable<readonly string[]> {
  let rest = ''
  for await (const chunk of list) {
    const items = (rest + Buffer.from(chunk).toString('latin1')).split('\0')
    rest = items.pop() ?? ''
    yield items
  }
}

export async function measureTree(
  host: SurveyHost,
  folder: string,
  signal: AbortSignal,
): Promise<Omit<VolumeStats, 'labels'>> {
  let totals = ''
  for await (const items of splitAtNul(
    scanVolumeFiles(host, folder, queryWithoutCtimes(SURVEY_RECORD_KINDS.totals), signal),
  ))
    totals += items.join('')
  const [bytes = 0, files = 0, largeFiles = 0, holeBytes = 0] = totals.slice(1).split(' ').map(Number)
  return { bytes, files, largeFiles, holeBytes }
}

/** The digests of all folders of a tree. Equal ones mean the same path, entries, sizes, times, owners and modes. */
export async function folderDigests(host: SurveyHost, tree: string, signal: AbortSignal): Promise<ReadonlySet<bigint>> {
  const digests = new Set<bigint>()
  for await (const records of splitAtNul(
    scanVolumeFiles(host, tree, queryWithoutCtimes(SURVEY_RECORD_KINDS.folder), signal),
  ))
    for (const record of records) digests.add(parseFolderDigest(record))
  return digests
}

/** Parses a folder record's digest. Returns a bigint, since a string slice would keep the whole chunk in memory. */
export function parseFolderDigest(folderRecord: string): bigint {
  return BigInt(`0x${folderRecord.slice(1, 1 + DIGEST_LENGTH)}`)
}

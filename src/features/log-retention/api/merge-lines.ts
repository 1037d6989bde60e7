import { byLineTime } from '../../../../agent/engine/log/kept/line-time.ts'
import type { FoundLine, LogSearchMessage, LogWarning } from '../model.ts'

const TAIL_BYTES_MAX = 32 * 1024 ** 2
const MESSAGE_LINES_MAX = 500

interface Source {
  readonly messages: AsyncIterator<LogSearchMessage>
  /** Empty at its end. */
  lines: readonly FoundLine[]
}

/** Merges sources whose lines come by time. Holds one message of each. */
export async function* mergeByTime(all: readonly AsyncIterable<LogSearchMessage>[]): AsyncIterable<LogSearchMessage> {
  let sources = all.map((each): Source => ({ messages: each[Symbol.asyncIterator](), lines: [] }))
  try {
    for (;;) {
      const Warnings = (await Promise.all(sources.map(refill))).flat()
      if (Warnings.length > 0) yield { Warnings }
      sources = sources.filter(({ lines }) => lines.length > 0)
      if (sources.length === 0) return
      const complete = sources.map(({ lines }) => lines.at(-1)?.Time ?? '').reduce((a, b) => (a < b ? a : b))
      yield* inMessages(sources.flatMap(source => take(source, complete)).sort((a, b) => byLineTime(a.Time, b.Time)))
    }
  } finally {
    await Promise.allSettled(sources.map(async ({ messages }) => messages.return?.()))
  }
}

/** Only the last lines; warnings at once. */
export async function* lastLines(
  messages: AsyncIterable<LogSearchMessage>,
  count: number,
): AsyncIterable<LogSearchMessage> {
  let last: readonly FoundLine[] = []
  let isCut = false
  for await (const { Lines = [], Warnings } of messages) {
    if (Warnings !== undefined) yield { Warnings }
    let bytes = 0
    const all = [...last, ...Lines]
    const wanted = all.slice(Math.max(0, all.length - count))
    last = wanted.slice(wanted.findLastIndex(({ Text }) => (bytes += Text.length) > TAIL_BYTES_MAX) + 1)
    isCut = last.length < count && (isCut || last.length < wanted.length)
  }
  if (isCut) {
    const Message = `the lines are so long that only the last ${last.length} are shown`
    yield { Warnings: [{ Message, Node: '', Reason: 'damaged' }] }
  }
  yield* inMessages(last)
}

async function refill(source: Source): Promise<readonly LogWarning[]> {
  const warnings: LogWarning[] = []
  while (source.lines.length === 0) {
    const next = await source.messages.next()
    if (next.done === true) break
    source.lines = next.value.Lines ?? []
    warnings.push(...(next.value.Warnings ?? []))
  }
  return warnings
}

function take(source: Source, until: string): readonly FoundLine[] {
  const { lines } = source
  const count = lines.findLastIndex(({ Time }) => Time <= until) + 1
  source.lines = lines.slice(count)
  return lines.slice(0, count)
}

function* inMessages(lines: readonly FoundLine[]): Iterable<LogSearchMessage> {
  for (let at = 0; at < lines.length; at += MESSAGE_LINES_MAX) yield { Lines: lines.slice(at, at + MESSAGE_LINES_MAX) }
}

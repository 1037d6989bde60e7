/** Reporter for node:test: one line of JSON (`TestResult`) for each test that ended. */
import { inspect } from 'node:util'
import { sourcePlace } from './source-place.ts'
import type { TestResult } from './test-result.ts'

/** What this needs of the events of node:test. */
export interface TestEvent {
  readonly type: string
  readonly data: {
    readonly name?: string
    readonly file?: string
    readonly nesting?: number
    readonly line?: number
    readonly column?: number
    readonly skip?: string | boolean
    readonly todo?: string | boolean
    readonly details?: { readonly type?: string; readonly error?: unknown; readonly duration_ms?: number }
  }
}

/** node:test loads a reporter by its default export. */
export { report as default }

async function* report(events: AsyncIterable<TestEvent>): AsyncGenerator<string> {
  for await (const event of events) {
    const result = readEvent(event)
    const seconds = event.data.nesting === 0 ? (event.data.details?.duration_ms ?? 0) / 1000 : 0
    if (result !== undefined) yield `${JSON.stringify({ ...result, seconds })}\n`
  }
}

export function readEvent({ type, data }: TestEvent): TestResult | undefined {
  const test = data.name ?? ''
  if (type !== 'test:pass' && type !== 'test:fail') return undefined
  // The failure of a test marked "todo" is ignored, so it proves as little as a skipped one.
  if (isSet(data.todo)) return { test, kind: 'skipped', reason: 'marked as todo' }
  if (type === 'test:pass') {
    if (isSet(data.skip)) return { test, kind: 'skipped', reason: typeof data.skip === 'string' ? data.skip : '' }
    return data.details?.type === 'suite' ? undefined : { test, kind: 'passed' }
  }
  const failure = data.details?.error as { readonly failureType?: string; readonly cause?: unknown } | undefined
  // The test above one that failed.
  if (failure?.failureType === 'subtestsFailed') return undefined
  const error = failure?.cause ?? failure
  return { test, kind: 'failed', place: placeOf(error, data), error: describeError(error) }
}

const isSet = (mark: string | boolean | undefined): boolean => mark !== undefined && mark !== false

function placeOf(error: unknown, { file = '', line = 1, column = 1 }: TestEvent['data']): string {
  const frames = error instanceof Error ? (error.stack ?? '').split('\n') : []
  const frame = frames.find(text => file !== '' && text.includes(file))
  const [, atLine = line, atColumn = column] = /:(\d+):(\d+)\)?$/.exec(frame ?? '') ?? []
  return sourcePlace(file, Number(atLine), Number(atColumn))
}

/** The message of an error and of its causes. An assertion with a message of its own gets the actual value. */
function describeError(error: unknown): readonly string[] {
  if (!(error instanceof Error)) return (typeof error === 'string' ? error : inspect(error)).split('\n')
  const hasDifference = /^\+ actual - expected/m.test(error.message)
  const lines = error.message.split('\n').filter(line => line.trim() !== '' && !/^\+ actual - expected/.test(line))
  const { actual } = error as { readonly actual?: unknown }
  const value = inspect(actual)
  if (actual !== undefined && error.name === 'AssertionError' && !hasDifference && !error.message.includes(value))
    lines.push(...`actual: ${value}`.split('\n'))
  if (error.cause !== undefined)
    lines.push(...describeError(error.cause).map((line, at) => (at ? line : `cause: ${line}`)))
  return lines.length === 0 ? [error.name] : lines
}

import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { AlertMessage, AlertNews } from '../../src/api/generated/alerts.ts'
import type { Trouble } from '../../src/api/generated/troubles.ts'

const START_MS = 1_700_000_000_000

/** A crash loop of that service. */
export function troubleOf(name: string, others: Draft<Trouble> = {}): Trouble {
  return make('Trouble', {
    id: `crash-loop/${name}`,
    kind: 'crash-loop',
    subject: { type: 'service', name },
    sinceMs: START_MS,
    title: `${name} keeps crashing`,
    cause: 'It exits with status 3.',
    remedy: 'Read its log.',
    ...others,
  })
}

export function messageOfNews(...news: readonly Draft<AlertNews>[]): AlertMessage {
  return make('AlertMessage', { id: 'abcdefgh12345678', atMs: START_MS + 90_000, origin: 'h1', news })
}

/** How a start can end, and which end is better. */

/** The words are those of docs/architecture/starts.md, which explains each. */
export type Outcome =
  | 'serves'
  | 'waits, serves'
  | 'waits'
  | 'fails, serves'
  | 'rolled back'
  | 'fails'
  | 'up, but down'
  | 'stays down'
  | 'interrupted'

/** A good program would serve if it were left alone. A bad one never would. */
export type Kind = 'good' | 'bad'

/** An outcome, and the seconds from the command or the crash until it. */
export type Seen = readonly [outcome: Outcome, seconds: number]

/** The best first. */
const ORDERS: Readonly<Record<Kind, readonly Outcome[]>> = {
  good: [
    'serves',
    'waits, serves',
    'waits',
    'fails, serves',
    'rolled back',
    'fails',
    'up, but down',
    'stays down',
    'interrupted',
  ],
  bad: ['rolled back', 'fails', 'waits', 'up, but down'],
}

export function isWorse(kind: Kind, outcome: Outcome, other: Outcome): boolean {
  const order = ORDERS[kind]
  const rank = (each: Outcome): number => (order.includes(each) ? order.indexOf(each) : order.length)
  return rank(outcome) > rank(other)
}

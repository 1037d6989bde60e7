import { words } from '../../hosts/long/compatibility/cases/case.ts'
import type { Compared } from '../../hosts/long/compatibility/differential/run-scenario.ts'
import { CommandLineReader } from './command-line.ts'
import { isRequestOf } from './proofs.ts'
import { readTable, writeTable, type CommandRow, type FlagRow, type OperationRow } from './table.ts'

/** How the daemon logs what it answered, at the level debug. */
interface Logged {
  readonly msg: string
  readonly method: string
  readonly url: string
  readonly status: number
}

/** What Shoal accepted from the stock CLI while the scenarios ran, held against the tables of flags and operations. */
export class LiveRecord {
  readonly #flags = readTable<FlagRow>('flags')
  readonly #operations = readTable<OperationRow>('operations')
  readonly #reader = new CommandLineReader(readTable<CommandRow>('commands'), this.#flags)
  /** "command flag" to the scenarios in which a command line with it succeeded. */
  readonly #accepted = new Map<string, string[]>()
  readonly #seen = new Set<string>()
  readonly #file: string

  /** @param file the test that runs the scenarios, as the table of operations names it */
  constructor(file: string) {
    this.#file = file
  }

  /** Records one step of a scenario, as Shoal answered it. */
  take(scenario: string, { step, ours }: Compared): void {
    this.#seen.add(scenario)
    if (!('line' in step) || (ours.status !== 0 && step.cut === undefined)) return
    for (const { command, flag } of this.#reader.read(words(step.line))?.used ?? []) {
      const scenarios = this.#accepted.get(`${command} ${flag}`) ?? []
      if (!scenarios.includes(scenario)) scenarios.push(scenario)
      this.#accepted.set(`${command} ${flag}`, scenarios)
    }
  }

  /** Flags whose scenario ran without that Shoal accepted a line with them. */
  unprovedFlags(): readonly string[] {
    return this.#flags
      .filter(row => row.status === 'works' && this.#seen.has(row.proof) && !this.#scenarios(row).includes(row.proof))
      .map(row => `${row.command} ${row.flag}: ${row.proof}`)
  }

  /** Operations that the table says this run proves, but that did not succeed in it. */
  unprovedOperations(daemonLog: string): readonly string[] {
    const requests = successes(daemonLog)
    return this.#operations
      .filter(row => row.proof === this.#file && !requests.some(request => isRequestOf(request, row)))
      .map(row => `${row.method} ${row.path}`)
  }

  /** Writes what this run proved into the rows that are open or name it. Other proofs stay. */
  update(daemonLog: string): void {
    writeTable(
      'flags',
      readTable<FlagRow>('flags').map(row => {
        const scenarios = this.#scenarios(row)
        if ((row.status !== 'open' && !this.#seen.has(row.proof)) || scenarios.includes(row.proof)) return row
        return { ...row, status: scenarios[0] === undefined ? 'open' : 'works', proof: scenarios[0] ?? '' }
      }),
    )
    const requests = successes(daemonLog)
    writeTable(
      'operations',
      readTable<OperationRow>('operations').map(row => {
        if (row.status !== 'open' && row.proof !== this.#file) return row
        return requests.some(request => isRequestOf(request, row))
          ? { ...row, status: 'works', proof: this.#file }
          : { ...row, status: 'open', proof: '' }
      }),
    )
  }

  #scenarios(row: FlagRow): readonly string[] {
    return this.#accepted.get(`${row.command} ${row.flag}`) ?? []
  }
}

/** "METHOD /path" of the requests that a daemon answered with a success. */
function successes(daemonLog: string): readonly string[] {
  const logged = daemonLog
    .split('\n')
    .filter(line => line.includes('"a request was'))
    .map(line => JSON.parse(line) as Logged)
  return [
    ...new Set(
      logged
        .filter(({ status }) => status < 400)
        .map(({ method, url }) => `${method} ${(url.split('?', 1)[0] ?? '').replace(/^\/v[\d.]+/, '')}`),
    ),
  ]
}

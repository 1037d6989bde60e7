/** How the answers to a command line are compared. */
export interface Comparison {
  readonly input?: string
  /** Run on a terminal of 80 columns; standard error is then part of the output. */
  readonly tty?: true
  /** Ask again, on each daemon, until its normalised output matches. */
  readonly until?: RegExp
  /** For commands that go on: interrupt it as soon as its output matches. */
  readonly cut?: RegExp
  /**
   * Compare only what of standard output matches (all matches, one a line), for output that two runs of one daemon
   * would not agree on.
   */
  readonly only?: RegExp
  /** Compare the lines of standard output in sorted order. */
  readonly sorted?: true
  /** What Shoal's standard output and error together must match, and its exit status (0 unless told). */
  readonly says?: RegExp
  readonly exits?: number
  /** Prepares or cleans up: must succeed on both, output is not compared. */
  readonly quiet?: true
}

/** One command line of the stock CLI, asked of both daemons. */
export interface Step extends Comparison {
  /**
   * After `docker`, split like a shell does (quotes, no expansion). In it `~` is a prefix of this run of the scenario:
   * `--name ~c`; `~dir` its folder, `~disk` a disk of the machine.
   */
  readonly line: string
  /**
   * Which host of a cluster is asked; the first by default. There the word `@~web.1` stands for the container of that
   * task, `%~web.1` for its id.
   */
  readonly on?: number
}

/**
 * One request of the Engine API: the status is compared, of an error the message, of JSON the names and types of its
 * fields.
 */
export interface ApiStep {
  /** `METHOD /path?query` below the version; `~` as in Step. */
  readonly api: string
  readonly body?: unknown
  /** Which part of a body is compared; the default is its shape. */
  readonly compare?: 'whole' | 'status'
  /** What Shoal's body must match, and the status (200 by default). */
  readonly says?: RegExp
  readonly status?: number
  readonly until?: RegExp
  readonly on?: number
}

/**
 * A story that needs nothing but the image busybox:latest and leaves nothing: what it makes is named with `~` and
 * removed after it.
 */
export interface Scenario {
  /** A sentence of behaviour. */
  readonly name: string
  /** Files to write into `~dir` first, per daemon. A name that ends in `/` is a folder. */
  readonly files?: Readonly<Record<string, string>>
  readonly steps: readonly (string | Step | ApiStep)[]
  /** dockerd cannot run it here, or Shoal does more. Each step then says what is expected (`says`), or is quiet. */
  readonly onlyShoal?: true
  /** It shows refusals: its command lines prove no flag. */
  readonly refusals?: true
  /** dockerd takes long for it, so it starts before the others and runs beside them. */
  readonly slow?: true
  /** It affects other scenarios (prune, system df), so it runs alone. */
  readonly alone?: true
}

/**
 * A known difference between Shoal and dockerd 28. One that no longer differs, or is said in other words, fails
 * the test.
 */
export interface Difference {
  readonly line: string
  /** The name of the scenario, if others have the same line. */
  readonly scenario?: string
  readonly reason: string
  /** What Shoal's standard output and error together say instead. */
  readonly ours?: RegExp
  /** A race in the client or in dockerd, or a trait of the kernel: some runs show it, others do not. */
  readonly sometimes?: true
}

/** Words of dockerd that Shoal says otherwise. */
export interface Rewording {
  readonly reason: string
  readonly theirs: RegExp
  /** The replacement, which may name groups of `theirs`. */
  readonly ours: string
}

/**
 * Splits a line as a shell would: blanks separate, single quotes keep all, double quotes keep blanks, a backslash keeps
 * a quote.
 */
export function words(line: string): string[] {
  const found = line.match(/(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s'"\\])+/g) ?? []
  return found.map(word =>
    word.replace(
      /'([^']*)'|"((?:\\.|[^"\\])*)"|\\(.)/g,
      (_, single?: string, double?: string, escaped?: string) =>
        single ?? double?.replace(/\\(["\\])/g, '$1') ?? escaped ?? '',
    ),
  )
}

/** A step that prepares. */
export function quiet(line: string): Step {
  return { line, quiet: true }
}

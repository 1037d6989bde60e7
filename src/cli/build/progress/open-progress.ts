import type { Writable } from 'node:stream'
import type { BuildStatus, BuildTime } from '../../../api/generated/buildkit/control.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { badUsage } from '../../command/parse.ts'
import { badValue } from '../../container/values.ts'
import type { BuildFlags } from '../build-flags.ts'
import { BuildSteps, msOf, outcomeOf, timeText, type Step, type StepListener } from './build-steps.ts'
import { TerminalProgress } from './terminal-progress.ts'

const MODES: readonly string[] = ['auto', 'tty', 'plain', 'quiet', 'none', 'rawjson']
const TIME_FIELDS: readonly string[] = ['started', 'completed', 'timestamp']

/** Shows a build on standard error. */
export interface Progress {
  readonly steps: BuildSteps
  /** True in the modes without human-readable progress: quiet, none and rawjson. Failures are still printed. */
  readonly isQuiet: boolean
  readonly printsId: boolean
  show(status: BuildStatus): void
  end(): void
}

/** @throws `bad-usage` */
export function openProgress(context: CliContext, flags: Pick<BuildFlags, 'progress' | 'quiet'>): Progress {
  const mode = modeOf(context, flags)
  const steps = new BuildSteps(mode === 'plain' ? new PlainProgress(context.stderr) : undefined)
  const terminal = mode === 'tty' ? new TerminalProgress(context, steps) : undefined
  const isQuiet = mode !== 'plain' && mode !== 'tty'
  return {
    steps,
    isQuiet,
    printsId: flags.quiet || mode === 'quiet',
    show(status) {
      steps.apply(status)
      terminal?.changed()
      if (mode === 'rawjson') printError(context, JSON.stringify(asJson(status)))
    },
    end() {
      terminal?.end()
      const { warnings } = steps
      if (isQuiet || warnings.length === 0) return
      const count = `${warnings.length} warning${warnings.length === 1 ? '' : 's'}`
      printError(context, [`\n ${count} found (--check has details):`, ...warnings].join('\n - '))
    },
  }
}

function modeOf({ environment, stderr }: CliContext, flags: Pick<BuildFlags, 'progress' | 'quiet'>): string {
  const { progress = 'auto', quiet } = flags
  if (quiet && !['auto', 'quiet', 'none', 'plain'].includes(progress))
    throw badUsage(`--progress ${progress} and --quiet cannot be used together`)
  const mode = quiet ? 'quiet' : progress === 'auto' ? environment['BUILDKIT_PROGRESS'] || 'auto' : progress
  if (!MODES.includes(mode)) throw badValue('progress', mode, `it is one of ${MODES.join(', ')}`)
  if (mode === 'tty' && stderr.isTTY !== true) throw badValue('progress', mode, 'standard error is not a terminal')
  return mode !== 'auto' ? mode : stderr.isTTY === true && environment['TERM'] !== 'dumb' ? 'tty' : 'plain'
}

/** Converts a BuildKit status to Go's JSON form: bytes in base64, times as text, most empty fields omitted. */
function asJson(value: unknown, name = ''): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('base64')
  if (Array.isArray(value)) return value.length === 0 ? undefined : value.map(item => asJson(item))
  if (typeof value !== 'object' || value === null) return value || (name === 'current' ? 0 : undefined)
  if (TIME_FIELDS.includes(name)) return new Date(msOf(value as BuildTime)).toISOString()
  const names: Readonly<Record<string, string>> = { info: 'sourceInfo', ranges: 'range' }
  return Object.fromEntries(Object.entries(value).map(([key, field]) => [names[key] ?? key, asJson(field, key)]))
}

/** Progress for logs, in the format of `docker build --progress=plain`: each line begins with its step's number. */
class PlainProgress implements StepListener {
  readonly #out: Writable
  /** The step that printed the last line; undefined once that step has ended. */
  #currentStep: Step | undefined

  constructor(out: Writable) {
    this.#out = out
  }

  started(step: Step): void {
    if (this.#currentStep === step) return
    if (this.#currentStep !== undefined) this.#out.write(`#${this.#currentStep.number} ...\n\n`)
    this.#currentStep = step
    this.#line(step, step.vertex.name)
  }

  logged(step: Step, line: string): void {
    this.started(step)
    this.#line(step, line)
  }

  ended(step: Step): void {
    const { vertex } = step
    const outcome = outcomeOf(vertex)
    const more = outcome === 'DONE' ? ` ${timeText(vertex)}` : outcome === 'ERROR' ? `: ${vertex.error}` : ''
    this.logged(step, `${outcome}${more}\n`)
    this.#currentStep = undefined
  }

  #line({ number }: Step, text: string): void {
    this.#out.write(`#${number} ${text}\n`)
  }
}

/** `shoal up` from the point where it has read its files. All that follows is the product's code. */
import { Readable, Writable } from 'node:stream'
import type { StackCommit } from '../../../../src/api/engine/stack-json.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import type { CliContext } from '../../../../src/cli/cli-context.ts'
import { pinRequest } from '../../../../src/cli/stack/pin-request.ts'
import { reconnecting } from '../../../../src/cli/up/connection.ts'
import { rollOut, type Outcome, type RollOutOptions } from '../../../../src/cli/up/roll-out.ts'
import { readState } from '../../../../src/cli/up/stack-state.ts'
import type { StackModel } from '../../../../src/compose/model.ts'
import type { Project } from '../../../../src/compose/project/adapt-project.ts'
import type { ControlBackend } from '../../../../src/http/routes/control-backend.ts'
import { requestOf, type StackFile } from '../stack-file.ts'
import type { World } from '../world.ts'
import { DirectApi } from './direct-api.ts'

const BUILD_MS_MAX = 8_000
/** Waits up to this length are polls. */
const POLL_MS_MAX = 500
const STRETCHED_MS = { least: 1_000, most: 20_000 }

/** The options of `shoal up --quiet`. */
export const ROLL_OUT = {
  ...{ quiet: true, withRegistryAuth: false, mayDowngrade: false, wait: true, rollback: true },
  ...{ showsValues: false, unselected: [], variables: new Map() },
}

export interface UpOptions extends Pick<RollOutOptions, 'prune' | 'acceptsRisks' | 'isDryRun'> {
  readonly commit?: StackCommit
  readonly wait?: boolean
  /** Runs before the build, and may end the deployment by an error. */
  readonly check?: () => void
}

export function commandContext(world: World, control: ControlBackend, clock: Clock, signal: AbortSignal): CliContext {
  const api = new DirectApi(world, control, clock, signal)
  const nowhere = new Writable({ write: (_chunk, _encoding, done) => done() })
  return {
    ...{ api: () => api, clock: withRarerPolls(clock), signal, environment: {}, setExitCode: () => {} },
    ...{ stdin: Readable.from([]), stdout: nowhere, stderr: nowhere },
  }
}

/** Takes the steps of up() in src/cli/up/up.ts, with a pause in place of the build. */
export async function up(world: World, context: CliContext, file: StackFile, options: UpOptions): Promise<Outcome> {
  const start = await reconnecting(context, async () => readState(context, file.name))
  options.check?.()
  await context.clock.sleep(world.dice.wide(POLL_MS_MAX + 1, BUILD_MS_MAX), context.signal)
  const converted = { request: requestOf(file), resolveImage: {} }
  const pinning = { resolveImage: undefined, byDefault: 'changed', withRegistryAuth: false } as const
  const request = await pinRequest(context, file.name, converted, { ...pinning, running: start.services })
  const committed = { ...request, Commit: options.commit }
  return rollOut(context, projectOf(file.name, {}), committed, start, { ...ROLL_OUT, ...options })
}

/** A project without mounts of its folder. */
export function projectOf(stack: string, services: StackModel['services']): Project {
  const sections = { services, networks: {}, volumes: {}, secrets: {}, configs: {}, models: {} }
  const model = { ...sections, dialect: 'compose', warnings: [], placeOf: () => undefined } as const
  return { stack, model, folders: [], data: [], keepsImageVolumes: [], warnings: [] }
}

/** The longer a command runs, the less often it polls: three polls a second would take most of a story's time. */
function withRarerPolls(clock: Clock): Clock {
  const beganMs = clock.monotonicMs()
  const stretched = (): number =>
    Math.min(STRETCHED_MS.most, STRETCHED_MS.least + Math.round((clock.monotonicMs() - beganMs) / 10))
  return {
    nowMs: () => clock.nowMs(),
    monotonicMs: () => clock.monotonicMs(),
    after: (delayMs, callback) => clock.after(delayMs, callback),
    sleep: (delayMs, signal) => clock.sleep(delayMs <= POLL_MS_MAX ? stretched() : delayMs, signal),
  }
}

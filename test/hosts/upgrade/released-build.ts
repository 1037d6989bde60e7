import { join } from 'node:path'
import { Lab, run } from '../../support/lab.ts'

/** Counts as released: what was stored with it, and runs under it, goes on under every later build. */
export const RELEASED = 'b26646b'
/** The last one with a classic builder only. */
export const CLASSIC_BUILDER = '0811581'
/** Version 0.1.0, the first with sticky volumes, the HTTP ingress and pushed images. */
export const STICKY_VOLUMES = '4bd95a0d'
/** Version 0.2.0, the first with alerts, tokens, followed stacks, previews and kept logs. */
export const VERSION_0_2 = '5f61597f'
/** Version 0.3.0, the first with closed cluster ports and Compose's meaning in `shoal up`. */
export const VERSION_0_3 = 'df4591f9'
/** Version 0.4.0, the first whose daemons announce their restart. */
export const VERSION_0_4 = 'e674c038'
/** Version 0.5.0, the first that sends the changes of writable folders, and waits for a first health check. */
export const VERSION_0_5 = 'bbfbc7f1a'
export const RELEASES = [RELEASED, CLASSIC_BUILDER, STICKY_VOLUMES, VERSION_0_2, VERSION_0_3, VERSION_0_4, VERSION_0_5]
/** With npm's packages and a compiler on a busy machine. */
const BUILD_TIMEOUT_MS = 900_000

/** The folder of the released build; made when it is not there. @throws Error with what the build said */
export async function releasedBuild(commit = RELEASED): Promise<string> {
  const output = await run('bash', ['test/hosts/upgrade/released-build.sh', commit], { timeoutMs: BUILD_TIMEOUT_MS })
  if (output.status !== 0) throw new Error(output.stderr.trim())
  return output.stdout.trim()
}

/** Starts the daemon of host `host` with the code of `build`, a folder; what runs there is left as it is. */
export async function startBuild(lab: Lab, build: string, host: number, ...flags: readonly string[]): Promise<void> {
  const output = await run('bash', [join(build, 'deploy/lab/lab.sh'), 'start', String(host), ...flags], {
    env: { LAB: lab.name },
    timeoutMs: 130_000,
  })
  if (output.status !== 0) throw new Error(`the daemon of ${build}: ${output.stderr}`)
}

/**
 * Lengthens the heartbeat period, as `shoal machine upgrade` does. Daemons before 0.4.0 do not announce their restart,
 * so on a busy machine their nodes would be marked down, and their tasks replaced.
 */
export async function allowSlowRestarts(lab: Lab): Promise<void> {
  await lab.ok(1, 'swarm', 'update', '--dispatcher-heartbeat', '30s')
}

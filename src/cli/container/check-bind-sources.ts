import type { Mount } from '../../api/engine/engine-json.ts'
import { macPathWarning, windowsPathFault } from '../../compose/laptop-paths.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { badUsage } from '../command/parse.ts'
import { isShoalServer } from '../stack/stack-services.ts'

/**
 * Rejects bind mounts of Windows paths and warns of macOS paths. Does so only if the daemon is Shoal's, since Docker
 * Desktop can mount both.
 * @param binds values of --volume
 * @throws ShoalError `bad-usage`
 */
export async function checkBindSources(
  context: CliContext,
  mounts: readonly Mount[],
  binds: readonly string[] = [],
): Promise<void> {
  if (process.platform === 'linux') return
  const sources = [
    ...mounts.flatMap(({ Type, Source = '' }) => (Type === 'bind' ? [Source] : [])),
    ...binds.map(bind => bind.replace(/(?<=..):.*/s, '')),
  ]
  const [fault] = sources.flatMap(source => windowsPathFault(source) ?? [])
  const warnings = sources.flatMap(source => macPathWarning(source) ?? [])
  if ((fault === undefined && warnings.length === 0) || !(await isShoalServer(context))) return
  if (fault !== undefined) throw badUsage(fault)
  for (const warning of warnings) printError(context, `WARNING: ${warning}`)
}

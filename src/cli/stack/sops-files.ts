import { findIdentities, identitiesIn } from '../../compose/sops/identities.ts'
import { SopsFiles } from '../../compose/sops/sops-files.ts'
import type { CliContext } from '../cli-context.ts'
import { runForSecret } from './project/secret-commands.ts'

const OF_COMMAND = new WeakMap<AbortSignal, SopsFiles>()

/** One for all loads of a command, since SOPS_AGE_KEY_CMD may ask for a password. */
export function sopsFilesOf(context: CliContext): SopsFiles {
  const { ageKey, environment, decrypted, signal } = context
  const find = async () =>
    ageKey === undefined
      ? findIdentities(environment, async words => runForSecret(context, words, process.cwd()))
      : identitiesIn(ageKey, 'SHOAL_AGE_KEY')
  const files = OF_COMMAND.get(signal) ?? new SopsFiles(find, decrypted)
  OF_COMMAND.set(signal, files)
  return files
}

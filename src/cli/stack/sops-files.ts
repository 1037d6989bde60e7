import { findIdentities, identitiesIn } from '../../compose/sops/identities.ts'
import { SopsFiles } from '../../compose/sops/sops-files.ts'
import type { CliContext, SopsState } from '../cli-context.ts'
import { runForSecret } from './project/secret-commands.ts'

/** One for all loads of a command, since SOPS_AGE_KEY_CMD may ask for a password. */
export function sopsFilesOf(context: CliContext): SopsFiles {
  const state: SopsState = context.sops ?? { values: new Set() }
  const find = async () =>
    state.ageKey === undefined
      ? findIdentities(context.environment, async words => runForSecret(context, words, process.cwd()))
      : identitiesIn(state.ageKey, 'SHOAL_AGE_KEY')
  return (state.files ??= new SopsFiles(find, state.values))
}

import { ShoalError } from '../../../src/base/errors.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { applyMetadata, shellOf, type StageConfig } from '../../dockerfile/metadata.ts'
import { copyOperation } from '../copy/copy-operation.ts'
import { workdirOperation } from '../copy/workdir-operation.ts'
import { runOperation } from '../run/run-operation.ts'
import type { Operation, Scope } from './operation.ts'

/** What an instruction does. `stage` is the configuration after it. */
export type Effect =
  | { readonly kind: 'files'; readonly stage: StageConfig; readonly operation: Operation }
  | {
      readonly kind: 'config'
      readonly stage: StageConfig
      /** Its entry in the history, in the classic builder's words. */
      readonly createdBy: string
      /** The same in BuildKit's words; undefined where it writes none. */
      readonly history: string | undefined
    }

/**
 * The meaning of an instruction within a stage, for both APIs.
 * @throws `bad-substitution`, `bad-dockerfile`, `dockerfile-too-large`
 */
export function interpret(instruction: Instruction, scope: Scope): Effect {
  const effect = effectOf(instruction, scope)
  const entries = effect.kind === 'files' ? [effect.operation.history] : [effect.history ?? '', effect.createdBy]
  scope.args.noteHistory(entries.reduce((longest, entry) => (entry.length > longest.length ? entry : longest)))
  return effect
}

function effectOf(instruction: Instruction, scope: Scope): Effect {
  switch (instruction.kind) {
    case 'from':
      throw new ShoalError('invalid-argument', 'bad-dockerfile', 'FROM in a stage')
    case 'run':
      return { kind: 'files', stage: scope.stage, operation: runOperation(instruction, scope) }
    case 'copy':
    case 'add':
      return { kind: 'files', stage: scope.stage, operation: copyOperation(instruction, scope) }
    case 'workdir':
      return { kind: 'files', ...workdirOperation(instruction.value, scope) }
    default: {
      const { stage, comment, history } = applyMetadata(scope.stage, instruction, scope)
      return { kind: 'config', stage, createdBy: [...shellOf(stage.config), '#(nop) ', comment].join(' '), history }
    }
  }
}

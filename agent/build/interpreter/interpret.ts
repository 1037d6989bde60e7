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
      /** The history entry in the classic builder's format. */
      readonly createdBy: string
      /** The history entry in BuildKit's format; undefined if BuildKit writes none. */
      readonly history: string | undefined
    }

/**
 * Interprets an instruction within a stage, for both the classic and the BuildKit API.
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

import type { ImageConfig } from '../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { BuildArguments } from '../../dockerfile/build-arguments.ts'
import { applyMetadata, workdirPath, type MetadataInstruction, type StageConfig } from '../../dockerfile/metadata.ts'
import { environmentOf } from '../../dockerfile/environment.ts'
import { expandWord } from '../../dockerfile/expand-word.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { CLASSIC_LANGUAGE } from '../../dockerfile/language-rules.ts'
import { parseDockerfile } from '../../dockerfile/parse-dockerfile.ts'
import { readInstruction } from '../../dockerfile/read-instruction.ts'

/** Instructions that --change supports, as in dockerd: those that need no build step. */
const ALLOWED: readonly string[] = [
  ...['CMD', 'ENTRYPOINT', 'ENV', 'EXPOSE', 'HEALTHCHECK', 'LABEL'],
  ...['ONBUILD', 'STOPSIGNAL', 'USER', 'VOLUME', 'WORKDIR'],
]

type Change = MetadataInstruction | Extract<Instruction, { readonly kind: 'workdir' }>

/**
 * Applies the instructions of `docker commit` and `docker import --change`, parsed as in a Dockerfile. Variables come
 * from `config` and previous changes.
 * @throws `invalid-change` (invalid-argument) for an unsupported or malformed instruction
 */
export function applyChanges(config: ImageConfig, changes: readonly string[]): ImageConfig {
  const text = changes.filter(line => line.trim() !== '').join('\n')
  if (text === '') return config
  try {
    const { nodes, escape } = parseDockerfile(text)
    const refused = nodes.find(({ keyword }) => !ALLOWED.includes(keyword))
    if (refused !== undefined) throw invalid(`${refused.keyword} is not a valid change command`)
    return nodes
      .map(node => readInstruction(node, escape) as Change)
      .reduce((stage, change) => applyChange(stage, change, escape), { config, author: '', hasCmd: false }).config
  } catch (error) {
    throw error instanceof ShoalError && error.kind === 'invalid-argument' ? invalid(error.message, error) : error
  }
}

function applyChange(stage: StageConfig, change: Change, escape: string): StageConfig {
  const { config } = stage
  if (change.kind === 'workdir') {
    const path = expandWord(change.value, environmentOf(config), escape)
    return { ...stage, config: { ...config, WorkingDir: workdirPath(config.WorkingDir, path, CLASSIC_LANGUAGE) } }
  }
  const after = applyMetadata(stage, change, {
    args: new BuildArguments(new Map(), '', CLASSIC_LANGUAGE),
    escape,
  }).stage
  // An empty list resets the container's entrypoint, while null would keep it.
  const isReset = change.kind === 'entrypoint' && change.command.words.length === 0
  return isReset ? { ...after, config: { ...after.config, Entrypoint: [] } } : after
}

function invalid(message: string, cause?: unknown): ShoalError {
  return new ShoalError('invalid-argument', 'invalid-change', message, { cause })
}

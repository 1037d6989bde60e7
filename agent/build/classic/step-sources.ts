import type { BuildMessage } from '../../../src/api/engine/build-request.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { MappedFolders } from '../../engine/files/mapped-folders.ts'
import { baseImage } from '../base-image.ts'
import { directoriesOf, type BuildSession } from '../build-session.ts'
import { EMPTY_TREE, treeOfImage, type Tree } from '../solver/tree.ts'
import { StepRoot } from '../step-root.ts'
import { invalid, type Stage } from './stage.ts'

/** Files that steps read beside their own stage: those of earlier stages and of images. */
export class StepSources {
  readonly #session: BuildSession
  readonly #stages: readonly Stage[]

  /** @param stages grows while the build goes on */
  constructor(session: BuildSession, stages: readonly Stage[]) {
    this.#session = session
    this.#stages = stages
  }

  /** Resolves `--from`: a stage by number or name, else an image. */
  async *imageOf(from: string): AsyncGenerator<BuildMessage, string> {
    const current = this.#stages.length - 1
    if (/^\d+$/.test(from)) {
      if (Number(from) === current) throw invalid(`invalid from flag value ${from}: refers to current build stage`)
      const stage = this.#stages[Number(from)]
      if (stage === undefined) throw invalid(`invalid from flag value ${from}: index out of bounds`)
      return stage.imageId
    }
    const index = this.#stages.findIndex(stage => stage.name === from.toLowerCase())
    if (index === current) throw invalid(`invalid from flag value ${from}: refers to current build stage`)
    if (index >= 0) return this.#stages[index]?.imageId ?? ''
    try {
      return yield* baseImage(from, '', this.#session)
    } catch (error) {
      throw error instanceof ShoalError
        ? new ShoalError(error.kind, error.code, `invalid from flag value ${from}: ${error.message}`, { cause: error })
        : error
    }
  }

  /** The files of a RUN --mount with from. Progress of a pull does not belong in the output of a step. */
  async find(from: string): Promise<Tree> {
    const source = this.imageOf(from)
    for (let next = await source.next(); ; next = await source.next())
      if (next.done === true) return this.treeOf(next.value)
  }

  treeOf(imageId: string): Tree {
    const stage = this.#stages.find(each => each.imageId === imageId)
    return stage?.tree ?? (imageId === '' ? EMPTY_TREE : treeOfImage(this.#session.parts.store.get(imageId)))
  }

  openImage(imageId: string): Promise<StepRoot> {
    return this.open(directoriesOf(this.#session.parts.store, this.treeOf(imageId).layers))
  }

  open(layers: readonly string[], mapped?: MappedFolders): Promise<StepRoot> {
    const {
      parts: { snapshotter, store },
      token,
    } = this.#session
    return StepRoot.open(`${token}-${this.#session.next()}`, layers, { snapshotter, layers: store.layers }, mapped)
  }
}

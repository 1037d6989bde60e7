import type { BuildRequest } from '../../../src/api/engine/build-request.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import { findNamedContext } from '../named-contexts.ts'
import type { DockerfileStage } from './read-stages.ts'

/** Replaces each stage that a `--build-context` overrides, so that none of its own instructions are built. */
export function withNamedContexts(
  stages: readonly DockerfileStage[],
  contexts: BuildRequest['contexts'],
): readonly DockerfileStage[] {
  return stages.map(stage =>
    stage.name === undefined || findNamedContext(contexts, stage.name) === undefined
      ? stage
      : { ...stage, from: { ...stage.from, image: stage.name, platform: undefined }, instructions: [] },
  )
}

/** A synthetic COPY that turns a folder context into a base image with files but no configuration. */
export function copyOfFolder(name: string, line: number): Instruction {
  return {
    original: `COPY --from=${name} . /`,
    line,
    kind: 'copy',
    sources: ['.'],
    destination: '/',
    heredocs: [],
    from: name,
    chown: undefined,
    chmod: undefined,
    checksum: undefined,
    exclude: [],
    parents: false,
    link: false,
    keepGitDir: undefined,
    unpack: undefined,
  }
}

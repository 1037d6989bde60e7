import type { EnvFileSource, ServiceSource } from './keys/service-keys.ts'
import type { LoadScope } from './read-file.ts'

/** Environment files hold production's values. A preview reads `.env.preview` for `.env`, and so on. */
export function previewEnvFile(path: string): string {
  return path.endsWith('.preview') ? path : `${path}.preview`
}

/** For a preview, switches the service to its `.preview` environment files, except those the preview file names. */
export function withPreviewEnvFiles(scope: LoadScope, name: string, service: ServiceSource): ServiceSource {
  const { previewFile, files, places, faults } = scope
  if (previewFile === undefined || service.env_file === undefined) return service
  const isSetInPreviewFile = (at: number): boolean => places.find(service, ['env_file', at])?.file === previewFile
  const previewSetsEnvFile = service.env_file.some((_, at) => isSetInPreviewFile(at))
  const replaced = service.env_file.flatMap((file, at): readonly EnvFileSource[] => {
    const path = isSetInPreviewFile(at) ? file.path : previewEnvFile(file.path)
    if (isSetInPreviewFile(at) || files.exists(path)) return [{ ...file, path }]
    if (file.required !== false && !previewSetsEnvFile)
      faults.add(
        places.find(service, ['env_file', at]),
        ['services', name, 'env_file'],
        `a preview does not read ${files.displayPath(file.path)}, which has production's values; create ` +
          `${files.displayPath(path)}, or set env_file in ${previewFile}, to the same file or to another`,
      )
    return []
  })
  return { ...service, env_file: replaced }
}

/** The replica's only access to the storage format of releases before 0.3.0 (README.md). */
export {
  bytesToImport,
  importSegments,
  matchingFile,
  segmentPosition,
  segmentRows,
  unlessCorrupt,
} from './import.ts'
export {
  abortMirror,
  beginMirror,
  commitMirror,
  discardMirror,
  dropStagedMirror,
  holdSweeps,
  installMirror,
  type Mirror,
  mirrorFigures,
  mirrorRow,
  mirrorSlice,
  onMirrorTimer,
  stageMirror,
  tickMirror,
} from './mirror.ts'
export { appendAll, noSegments, type StateRow, stateRow } from './segments.ts'
export { startMirror } from './start.ts'

/** The parts of the cluster package that other packages may use: types, and the table of promises. */
export { type GuaranteeRow as PromiseRow, guarantees as promises } from './config/guarantees.ts'

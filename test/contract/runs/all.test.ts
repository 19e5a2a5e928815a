import { allVariants } from '../matrix.ts'
import { describeContract } from '../suite.ts'

await describeContract('[DC1]', allVariants, { withSlowCases: true })

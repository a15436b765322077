/** Runs the tests of s3.test.ts against SeaweedFS instead of MinIO. */

process.env.TEST_S3_PROGRAM = 'weed';
await import('./s3.test.ts');

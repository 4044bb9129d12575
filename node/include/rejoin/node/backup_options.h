// The [backup] table of a node's configuration.
#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace rejoin::node {

// Backups in S3-compatible storage (docs/how-to/backups.md).
struct BackupConfig {
  std::string url = {};       // s3://BUCKET/PREFIX; empty: the node makes no backups
  std::string endpoint = {};  // of the service, such as https://s3.example.org
  std::string region = "us-east-1";
  bool virtual_hosted = false;  // the bucket is part of the host name, not of the path
  std::string ca_file = {};     // PEM; empty: the system's certificates
  std::string access_key_id = {};
  std::string secret_access_key = {};
  std::string session_token = {};
  std::string encryption_secret = {};  // 64 hexadecimal digits; empty: no encryption
  bool scheduled = true;
  std::chrono::milliseconds every = std::chrono::hours(1);
  std::chrono::milliseconds keep = std::chrono::hours(7 * 24);
  std::int64_t increments_max = 47;                               // between two full backups
  std::chrono::milliseconds retry_for = std::chrono::minutes(2);  // for each request
  std::string seed_url = {};                                      // restored if there is no store
  // Temporary credentials from AssumeRoleWithWebIdentity, instead of a key pair.
  std::string role_arn = {};
  std::string web_identity_token_file = {};
  bool web_identity = false;      // those two default to AWS_ROLE_ARN, AWS_WEB_IDENTITY_TOKEN_FILE
  std::string sts_endpoint = {};  // empty: that of AWS in `region`
  std::string proxy = {};         // http://[USER:PASSWORD@]HOST:PORT; empty: direct connections
  // The files from which the credentials above were read, if any. Their later contents replace
  // those values.
  std::string access_key_id_file = {};
  std::string secret_access_key_file = {};
  std::string session_token_file = {};

  friend bool operator==(const BackupConfig&, const BackupConfig&) = default;
};

}  // namespace rejoin::node

// Two files, so that whoever copies them one after the other finds what lies between the snapshot
// that he has and the present.
#include "storage/commits.h"

#include <xxhash.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "rejoin/crdt/codec.h"
#include "storage/sealed_batch.h"
#include "storage/sqlite/encrypting_vfs.h"

namespace rejoin::node::sqlite {
namespace {

constexpr std::string_view file_magic = "RJNLOG1\n";
constexpr std::size_t file_header_bytes = 32;
constexpr std::size_t frame_header_bytes = 16;
constexpr std::size_t frame_bytes_min = frame_header_bytes + 8;
// So much is added to a file at once, at least and at most: a sync that need not note a new size is
// quicker. The commit that brings the new room takes some milliseconds: it is to be one in
// hundreds.
constexpr std::size_t growth_min = 4u << 10;
constexpr std::size_t growth_max = 1u << 20;

std::string header_of(const Position& before) {
  std::string out(file_magic);
  Writer to(out);
  to.fixed64(static_cast<std::uint64_t>(before.commits));
  to.fixed64(before.link);
  to.fixed64(XXH3_64bits(out.data(), out.size()));
  return out;
}

// Where the commits of a file begin; nothing where it has no whole header.
std::optional<Position> begin_of(std::string_view contents) {
  if (!contents.starts_with(file_magic)) return std::nullopt;
  Reader in(contents);
  in.raw(file_magic.size());
  Position before;
  before.commits = static_cast<std::int64_t>(in.fixed64());
  before.link = in.fixed64();
  const std::uint64_t checksum = in.fixed64();
  const bool holds = in.ok() && checksum == XXH3_64bits(contents.data(), file_header_bytes - 8);
  return holds ? std::optional(before) : std::nullopt;
}

// The whole commits of one file, and where they end.
struct FileOfCommits {
  std::optional<Position> before;
  std::vector<FoundCommits::Commit> commits;
  std::vector<std::size_t> ends;
  std::size_t end = 0;

  Position last() const { return commits.empty() ? *before : commits.back().position; }
};

FileOfCommits parse_commits(std::string& file, const Cipher* cipher) {
  const std::string_view contents = file;
  FileOfCommits out;
  out.before = begin_of(contents);
  if (!out.before) return out;
  out.end = file_header_bytes;
  Position at = *out.before;
  while (contents.size() - out.end >= frame_bytes_min) {
    const std::string_view rest = contents.substr(out.end);
    Reader in(rest);
    const std::uint64_t size = in.fixed64();
    const auto number = static_cast<std::int64_t>(in.fixed64());
    if (number != at.commits + 1 || size > rest.size() - frame_bytes_min) break;
    std::optional<std::string_view> changes = in.raw(static_cast<std::size_t>(size));
    const std::uint64_t link = XXH3_64bits_withSeed(rest.data(), in.position(), at.link);
    if (in.fixed64() != link) break;
    if (cipher != nullptr) {
      changes = SealedBatch::open_in_place(*cipher, number,
                                           {&file[out.end + frame_header_bytes], changes->size()});
    }
    if (!changes) break;
    at = {number, link};
    out.end += in.position();
    out.commits.push_back({at, *changes});
    out.ends.push_back(out.end);
  }
  return out;
}

bool has_anything_behind(std::string_view contents, std::size_t end) {
  return end < contents.size() && contents.find_first_not_of('\0', end) != std::string_view::npos;
}

}  // namespace

std::string commits_path(const std::string& directory, std::size_t file) {
  return directory + "/rejoin.commits-" + std::to_string(file);
}
std::string unused_path(const std::string& directory, std::size_t file) {
  return commits_path(directory, file) + ".unused";
}

Result<CommitFiles> read_commit_files(sqlite3_vfs* vfs, const std::string& directory,
                                      std::size_t unread) {
  CommitFiles out;
  for (std::size_t i = 0; i < commit_files; ++i) {
    if (i == unread) continue;
    auto file = File::open_to_read(vfs, commits_path(directory, i));
    if (!file.ok()) return std::move(file).error();
    if (*file == nullptr) continue;
    auto contents = (*file)->read_all();
    if (!contents.ok()) return std::move(contents).error();
    out[i] = *std::move(contents);
  }
  return out;
}

Result<FoundCommits> find_commits(sqlite3_vfs* vfs, const std::string& directory, Position from,
                                  std::int64_t until) {
  auto files = read_commit_files(vfs, directory);
  if (!files.ok()) return std::move(files).error();
  return find_commits(*std::move(files), from, until, EncryptingVfs::cipher_in(vfs));
}

FoundCommits find_commits(CommitFiles contents, Position from, std::int64_t until,
                          const Cipher* cipher) {
  FoundCommits out;
  out.contents = std::move(contents);
  out.last = from;
  std::array<FileOfCommits, commit_files> files;
  for (std::size_t i = 0; i < commit_files; ++i) {
    files[i] = parse_commits(out.contents[i], cipher);
    if (!files[i].before) out.has_torn_end |= has_anything_behind(out.contents[i], 0);
  }
  const auto begin = [&](std::size_t i) { return files[i].before ? files[i].before->commits : -1; };
  const std::size_t older = begin(0) <= begin(1) ? 0 : 1;
  out.file = older;  // the one to be lost first, unless there is something in it that counts
  for (const std::size_t i : {older, 1 - older}) {
    const FileOfCommits& file = files[i];
    if (!file.before) continue;
    if (file.last().commits < out.last.commits) {
      // A snapshot may end in the middle of the newer file, so damage before it can hide commits.
      if (i != older) out.has_torn_end |= has_anything_behind(out.contents[i], file.end);
      continue;
    }
    // It goes on where the ones before end, from its beginning or from one of its commits.
    Position here = *file.before;
    std::size_t next = 0;
    while (here.commits < out.last.commits) here = file.commits[next++].position;
    if (here != out.last) {
      out.is_other[i] = !file.commits.empty();
      continue;
    }
    const bool adds = next < file.commits.size();
    for (; next < file.commits.size() && file.commits[next].position.commits <= until; ++next) {
      out.commits.push_back(file.commits[next]);
      out.last = file.commits[next].position;
    }
    out.has_torn_end |= has_anything_behind(out.contents[i], file.end);
    if (!adds) continue;
    out.file = i;
    out.end = file.end;
    out.begins_at = file.before->commits;
  }
  if (out.end == 0) out.begins_at = out.last.commits;
  return out;
}

Result<std::unique_ptr<CommitLog>> CommitLog::open(sqlite3_vfs* vfs, const std::string& directory,
                                                   const FoundCommits& found) {
  std::unique_ptr<CommitLog> log(new CommitLog);
  log->cipher_ = EncryptingVfs::cipher_in(vfs);
  log->last_ = found.last;
  log->file_ = found.file;
  log->end_ = log->size_ = found.end;
  log->file_begins_at_ = found.begins_at;
  for (std::size_t i = 0; i < commit_files; ++i) {
    auto file = File::open_to_write(vfs, commits_path(directory, i));
    if (!file.ok()) return std::move(file).error();
    log->files_[i] = *std::move(file);
    // A process that was killed may have left commits that no sync has covered. From now on others
    // may hear of them.
    auto status = found.is_other[i] ? log->files_[i]->truncate(0) : Status();
    // What is left of a commit that was cut short is not to be found a second time.
    if (found.has_torn_end && i == found.file) status = log->files_[i]->truncate(found.end);
    if (status.ok()) status = log->files_[i]->sync();
    if (!status.ok()) return std::move(status).error();
  }
  log->has_remains_ = found.contents[found.file].size() > found.end;
  return log;
}

std::string CommitLog::begin_frame() { return std::string(frame_header_bytes, '\0'); }

std::string_view CommitLog::batch_in(std::string_view frame, std::size_t batch_bytes) const {
  if (cipher_ != nullptr) return frame.substr(frame_header_bytes);
  return frame.substr(frame.size() - sizeof(Position::link) - batch_bytes, batch_bytes);
}

Status CommitLog::append(std::string& frame) {
  if (cipher_ == nullptr) return write_frame(frame);
  std::string sealed = begin_frame();
  SealedBatch::seal(*cipher_, last_.commits + 1, std::string_view(frame).substr(frame_header_bytes),
                    sealed);
  return write_frame(sealed);
}

Status CommitLog::write_frame(std::string& frame) {
  File& file = *files_[file_];
  if (has_remains_) {
    if (auto status = file.truncate(end_); !status.ok()) return status;
    size_ = end_;
    has_remains_ = false;
  }
  const Position next_before = last_;
  std::string header;
  Writer to(header);
  to.fixed64(frame.size() - frame_header_bytes);
  to.fixed64(static_cast<std::uint64_t>(next_before.commits + 1));
  frame.replace(0, frame_header_bytes, header);
  const std::uint64_t link = XXH3_64bits_withSeed(frame.data(), frame.size(), next_before.link);
  Writer(frame).fixed64(link);
  if (end_ == 0) frame.insert(0, header_of(next_before));

  const std::size_t end = end_ + frame.size();
  std::size_t size = std::max(size_, end);
  has_remains_ = true;
  auto written = file.write(frame, end_);
  if (written.ok() && end > size_ && grows_ahead_) {
    const std::size_t wanted =
        (end + std::clamp(end, growth_min, growth_max)) / growth_min * growth_min;
    // There may be room for the commit alone.
    if (file.extend(end, wanted).ok()) size = wanted;
  }
  if (written.ok()) written = file.sync();
  if (written.ok()) written = file.check_name();
  if (!written.ok()) {
    // What is left of it would look like a commit that a power loss cut short, or be one.
    has_remains_ = !file.truncate(end_).ok();
    size_ = end_;
    return written;
  }
  has_remains_ = false;
  batch_offset_ = std::max(end_, file_header_bytes) + frame_header_bytes;
  end_ = end;
  size_ = size;
  last_ = {next_before.commits + 1, link};
  return {};
}

void CommitLog::turn() {
  file_ = 1 - file_;
  end_ = size_ = 0;
  has_remains_ = true;  // all that is there
  has_other_ = true;
  file_begins_at_ = last_.commits;
}

bool CommitLog::drop_other() {
  return std::exchange(has_other_, false) && files_[1 - file_]->truncate(0).ok();
}

Status CommitLog::clear() {
  for (const auto& file : files_) {
    if (auto status = file->truncate(0); !status.ok()) return status;
    if (auto status = file->sync(); !status.ok()) return status;
  }
  end_ = size_ = 0;
  has_remains_ = has_other_ = false;
  file_begins_at_ = last_.commits;
  return {};
}

}  // namespace rejoin::node::sqlite

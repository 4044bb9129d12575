#include "search/text/word_forms.h"

#include <sqlite3.h>

#include <algorithm>
#include <cstdint>
#include <memory>
#include <new>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "search/text/tokenizer.h"

namespace rejoin::node::search {
namespace {

using EmitForm = int (*)(void*, int, const char*, int, int, int);

// Ends every stem. No word contains it, so a stem matches only a whole stem, also as a prefix.
constexpr char stem_end = '$';
// In a shorter word a sign is likely to be part of the meaning, as in km² and CO₂.
constexpr std::ptrdiff_t bare_word_characters_min = 3;

// FTS5's Porter stemmer, which is only available as a filter on another tokenizer.
class Stemmer {
 public:
  Stemmer() = default;
  ~Stemmer() {
    if (porter_ != nullptr) methods_.xDelete(porter_);
  }
  Stemmer(const Stemmer&) = delete;
  Stemmer& operator=(const Stemmer&) = delete;

  int open(fts5_api* api) {
    void* context = nullptr;
    const char* source = "rejoin_one_word";
    const int code = api->xFindTokenizer(api, "porter", &context, &methods_);
    return code == SQLITE_OK ? methods_.xCreate(context, &source, 1, &porter_) : code;
  }

  std::string stem(std::string_view word) const {
    const EmitForm keep = [](void* result, int, const char* text, int size, int, int) {
      static_cast<std::string*>(result)->assign(text, static_cast<std::size_t>(size));
      return SQLITE_OK;
    };
    std::string result(word);  // no stem is longer, so `keep` does not allocate or throw
    methods_.xTokenize(porter_, &result, FTS5_TOKENIZE_DOCUMENT, word.data(),
                       static_cast<int>(word.size()), keep);
    return result;
  }

 private:
  fts5_tokenizer methods_{};
  Fts5Tokenizer* porter_ = nullptr;
};

enum class FormUse : std::uint8_t { document, query, prefix };

std::string_view text_of_part(const Token& token, const Token::Part& part) {
  return std::string_view(token.folded).substr(part.begin, part.size);
}

// The word without the signs around it, if a search for the token should find that too.
std::optional<std::string_view> bare_word(const Token& token) {
  if (std::ranges::count(token.parts, false, &Token::Part::is_sign) != 1) return std::nullopt;
  const std::string_view word =
      text_of_part(token, *std::ranges::find(token.parts, false, &Token::Part::is_sign));
  const auto characters = std::ranges::count_if(word, [](char c) { return (c & 0xC0) != 0x80; });
  return characters >= bare_word_characters_min ? std::optional(word) : std::nullopt;
}

// Replaces `forms` by those of a token. `stemmer` may be null.
void list_forms(const Token& token, FormUse use, const Stemmer* stemmer,
                std::vector<std::string>& forms) {
  forms.clear();
  const auto add = [&](std::string_view word) {
    if (stemmer == nullptr) {
      forms.emplace_back(word);
      return;
    }
    forms.push_back(stemmer->stem(word) + stem_end);
    // A prefix must find the word as it is written. Often the stem contains all of that.
    if (use == FormUse::prefix || (use == FormUse::document && !forms.back().starts_with(word))) {
      forms.emplace_back(word);
    }
  };
  add(token.folded);
  if (token.parts.size() < 2) return;
  if (use == FormUse::document) {
    for (const Token::Part& part : token.parts) add(text_of_part(token, part));
  } else if (const auto word = bare_word(token)) {
    add(*word);
  }
  std::ranges::sort(forms);
  forms.erase(std::unique(forms.begin(), forms.end()), forms.end());
}

int emit_forms(const Stemmer* stemmer, void* context, int flags, std::string_view text,
               EmitForm emit) try {
  std::size_t until_prefix = 0;  // only the last token of a phrase can be a prefix
  if ((flags & FTS5_TOKENIZE_PREFIX) != 0) {
    tokenize(text, [&](const Token&) {
      ++until_prefix;
      return true;
    });
  }
  const FormUse use = (flags & FTS5_TOKENIZE_QUERY) != 0 ? FormUse::query : FormUse::document;
  std::vector<std::string> forms;
  std::size_t position = 0;
  int code = SQLITE_OK;
  tokenize(text, [&](const Token& token) {
    list_forms(token, ++position == until_prefix ? FormUse::prefix : use, stemmer, forms);
    for (std::size_t i = 0; i < forms.size() && code == SQLITE_OK; ++i) {
      code = emit(context, i == 0 ? 0 : FTS5_TOKEN_COLOCATED, forms[i].data(),
                  static_cast<int>(forms[i].size()), static_cast<int>(token.begin),
                  static_cast<int>(token.end));
    }
    return code == SQLITE_OK;
  });
  return code == SQLITE_DONE ? SQLITE_OK : code;
} catch (const std::bad_alloc&) {
  return SQLITE_NOMEM;
}

int create_stateless(void* api, const char**, int, Fts5Tokenizer** made) {
  *made = static_cast<Fts5Tokenizer*>(api);  // it must not be null
  return SQLITE_OK;
}

int create_stemmer(void* api, const char**, int, Fts5Tokenizer** made) {
  std::unique_ptr<Stemmer> stemmer(new (std::nothrow) Stemmer);
  const int code = stemmer ? stemmer->open(static_cast<fts5_api*>(api)) : SQLITE_NOMEM;
  if (code == SQLITE_OK) *made = reinterpret_cast<Fts5Tokenizer*>(stemmer.release());
  return code;
}

}  // namespace

bool register_tokenizers(fts5_api* api) {
  fts5_tokenizer one_word{create_stateless, [](Fts5Tokenizer*) {},
                          [](Fts5Tokenizer*, void* context, int, const char* text, int size,
                             EmitForm emit) { return emit(context, 0, text, size, 0, size); }};
  fts5_tokenizer plain{
      create_stateless, [](Fts5Tokenizer*) {},
      [](Fts5Tokenizer*, void* context, int flags, const char* text, int size, EmitForm emit) {
        return emit_forms(nullptr, context, flags, {text, static_cast<std::size_t>(size)}, emit);
      }};
  fts5_tokenizer english{
      create_stemmer, [](Fts5Tokenizer* self) { delete reinterpret_cast<Stemmer*>(self); },
      [](Fts5Tokenizer* self, void* context, int flags, const char* text, int size, EmitForm emit) {
        return emit_forms(reinterpret_cast<Stemmer*>(self), context, flags,
                          {text, static_cast<std::size_t>(size)}, emit);
      }};
  return api->xCreateTokenizer(api, "rejoin_one_word", api, &one_word, nullptr) == SQLITE_OK &&
         api->xCreateTokenizer(api, "rejoin", api, &plain, nullptr) == SQLITE_OK &&
         api->xCreateTokenizer(api, "rejoin_english", api, &english, nullptr) == SQLITE_OK;
}

}  // namespace rejoin::node::search
